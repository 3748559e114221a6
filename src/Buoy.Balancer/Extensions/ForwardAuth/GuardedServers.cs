using System.Net;
using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary>The servers behind one login. A line of any other backend can lead to the same server.</summary>
internal sealed class GuardedServers
{
    /// <summary>The port of a server that takes it from the client's connection.</summary>
    private const int AnyPort = 0;

    private readonly Func<ServerConfig, (IPAddress? Address, int Port)> _locate;
    private readonly ILookup<string, int> _ports;

    /// <param name="locate">Returns where a server is now. DNS and the runtime API change that.</param>
    public GuardedServers(IEnumerable<ServerConfig> servers, Func<ServerConfig, (IPAddress? Address, int Port)> locate)
    {
        _locate = locate;
        _ports = servers.SelectMany(PlacesOf).Distinct().ToLookup(static p => p.Host, static p => p.Port);
    }

    public bool Has(ServerConfig server)
    {
        // Such a line connects to the address that the client or a rule has chosen.
        if (IsAny(_locate(server).Address))
        {
            return !server.Disabled;
        }

        return PlacesOf(server).Any(
            place => _ports[place.Host].Any(port => port == place.Port || port == AnyPort || place.Port == AnyPort));
    }

    private static bool IsAny(IPAddress? address) => IPAddress.Any.Equals(address) || IPAddress.IPv6Any.Equals(address);

    /// <summary>The name counts too, because two lines with one name may have got different addresses.</summary>
    private IEnumerable<(string Host, int Port)> PlacesOf(ServerConfig server)
    {
        if (server.UnixPath is { } path)
        {
            yield return (path, AnyPort);
            yield break;
        }

        var (address, port) = _locate(server);
        port = server.MapPort ? AnyPort : port;
        if (server.IsName)
        {
            yield return (server.Host.TrimEnd('.').ToLowerInvariant(), port);
        }

        if (address is not null)
        {
            address = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
            yield return ($"{(address.Equals(IPAddress.IPv6Loopback) ? IPAddress.Loopback : address)}", port);
        }
    }
}
