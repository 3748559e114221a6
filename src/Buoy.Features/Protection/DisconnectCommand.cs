using System.CommandLine;
using System.Net;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Protection;

/// <summary>
/// <c>buoy disconnect</c>: closes a client's open connections, which a firewall rule that bans the client cannot do.
/// </summary>
internal static class DisconnectCommand
{
    public static Command Create()
    {
        var client = new Argument<string>("client") { Description = "IP address, or network as in 10.0.0.0/8" };
        var root = new Command("disconnect",
            "Closes a client's TCP connections to the floating IPs on all nodes, also protected and draining ones. "
                + "It does not keep the client from connecting again.")
        {
            client,
        };
        root.SetAction(p =>
            Run(p.GetRequiredValue(client), p.InvocationConfiguration.Output, p.InvocationConfiguration.Error));
        return root;
    }

    /// <summary>Parses an address or a network. Returns null if the text is neither.</summary>
    internal static IPNetwork? Read(string text)
    {
        // IPAddress.TryParse is too lenient: it accepts 10.1 as an address, and ignores a port after brackets.
        string host = text.Split('/')[0];
        if (!IPAddress.TryParse(host, out var address) || (host.Contains(':') ? host[0] == '[' : host != $"{address}"))
        {
            return null;
        }

        if (text.Contains('/'))
        {
            return IPNetwork.TryParse(text, out var network) ? network : null;
        }

        // A listener for both families logs IPv4 clients in this form.
        if (address.IsIPv4MappedToIPv6)
        {
            address = address.MapToIPv4();
        }

        return new IPNetwork(address, 8 * address.GetAddressBytes().Length);
    }

    private static int Run(string client, TextWriter output, TextWriter error)
    {
        try
        {
            var clients = Read(client) ?? throw new CibException(ControlStatus.Error,
                $"the client is '{client}', expected an IP address, or a network as in 10.0.0.0/8");
            using var daemon = new ControlConnection(null);
            if (!daemon.IsUp)
            {
                throw new CibException(ControlStatus.NotConnected, $"{ControlClient.Absence()}");
            }

            output.WriteLine(daemon.Call(ControlCommand.Disconnect, null, ("clients", $"{clients}")));
            return 0;
        }
        catch (CibException e)
        {
            error.WriteLine($"buoy disconnect: {e.Message}");
            return e.Status;
        }
    }
}
