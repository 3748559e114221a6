using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>
/// Packet loss inside a node. <c>cut PORT</c> drops incoming UDP to one port, so that the ring breaks while its segment
/// stays whole. <c>lose</c> drops a third of the incoming ARP packets. <c>mend</c> ends both.
/// </summary>
internal static class LabCut
{
    /// <summary>Before connection tracking, as the floating IP's own rules are.</summary>
    private const string Chain = "chain in { type filter hook input priority -300;";

    public static int Run(string[] args) => args switch
    {
        ["cut", var text] when ushort.TryParse(text, out ushort port) =>
            Nft($"table ip lab {{ {Chain} udp dport {port} drop; }}; }}"),
        ["lose"] => Nft($"table arp lab {{ {Chain} numgen random mod 3 0 drop; }}; }}"),
        ["mend"] => Nft("add table ip lab; delete table ip lab; add table arp lab; delete table arp lab"),
        _ => Fail("expected cut PORT, lose or mend", 64),
    };

    private static int Nft(string commands) =>
        LabProcess.Run(["nft", "-f", "-"], commands + "\n") is { Status: not 0 } failed ? Fail(failed.Errors, 1) : 0;

    private static int Fail(string? why, int status)
    {
        Console.Error.WriteLine($"buoy-lab: {why}");
        return status;
    }
}
