using Buoy.Network.Announcing;

namespace Buoy.Agents.Announcing;

/// <summary>The parameters of IPaddr2 that determine how packets are directed to the active node.</summary>
/// <param name="Kind">How the address is announced, or null if the parameter is not set.</param>
/// <param name="UsesTunnel">
/// Whether packets are forwarded through a tunnel. If it is null, a tunnel is used unless the address is announced by
/// ARP.
/// </param>
/// <param name="IsShared">
/// Whether the resource is a clone that is announced by a route, so that all nodes are active.
/// </param>
internal sealed record AnnounceSettings(
    AnnounceKind? Kind, string? Command, ushort? Port, bool? UsesTunnel, bool IsShared)
{
    /// <summary>Whether the address may lie outside this node's subnets.</summary>
    public bool IsBeyondSegment => Kind is not (null or AnnounceKind.Arp);

    public static AnnounceSettings Read(ParameterReader r, bool isCloned)
    {
        string? text = r.Given(AnnounceKinds.Parameter), forward = r.Given("forward")?.ToLowerInvariant();
        var kind = AnnounceKinds.Parse(text);
        if (text is not null && kind is null)
        {
            r.Wrong(AnnounceKinds.Parameter, text, AnnounceKinds.Expected);
        }

        if (forward is not (null or "segment" or "tunnel"))
        {
            r.Wrong("forward", forward, "segment or tunnel");
        }

        if (kind is not (null or AnnounceKind.Arp) && !r.Flag("guard"))
        {
            r.Conflict("guard", r.Text("guard")!, $"true with announce={text}, which sends no probes anyway");
        }

        string? command = Only(AnnounceKind.Command, "announce_command", "the program that calls the provider");
        ushort? port = null;
        if (Only(AnnounceKind.Probe, "probe_port", "the port that the provider probes") is not null)
        {
            port = (ushort)r.Number("probe_port", 1, ushort.MaxValue);
        }

        return new(kind, command, port, forward is null ? null : forward == "tunnel",
            isCloned && kind == AnnounceKind.Route);

        string? Only(AnnounceKind wanted, string name, string expected)
        {
            string with = $"announce={wanted.ToString().ToLowerInvariant()}";
            if (r.Given(name) is { } value && kind != wanted)
            {
                r.Conflict(name, value, $"{with} beside it");
            }
            else if (r.Given(name) is null && kind == wanted)
            {
                r.Missing(name, $"{expected}, for {with}");
            }

            return r.Given(name);
        }
    }
}
