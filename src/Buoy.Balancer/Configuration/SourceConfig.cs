using System.Net;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Configuration;

/// <summary>Whose address a connection to a server pretends to come from (configuration manual 4.2 "source").</summary>
public enum UseSource
{
    /// <summary>The balancer's own address.</summary>
    None,

    /// <summary>The client's address and port.</summary>
    Client,

    /// <summary>The client's address, any port.</summary>
    ClientIp,

    /// <summary>A configured address.</summary>
    Address,

    /// <summary>The address in a request header, or the balancer's own if the header is missing.</summary>
    Header,
}

/// <summary>Where connections to a server come from (configuration manual 4.2 and 5.2 "source").</summary>
/// <param name="Address">The local address to bind. With the wildcard address, the kernel chooses.</param>
/// <param name="Port">The first port of a range, or 0 for any port.</param>
/// <param name="LastPort">Last port of the range.</param>
public sealed record SourceConfig(IPAddress Address, int Port, int LastPort)
{
    /// <summary>usesrc.</summary>
    public UseSource Use { get; init; }

    /// <summary>The source address to present with <see cref="UseSource.Address"/>.</summary>
    public IPEndPoint? UseAddress { get; init; }

    /// <summary>Finds the address of <see cref="UseSource.Header"/>.</summary>
    internal Expressions.Samples.SampleExpression? Header { get; init; }

    /// <summary><c>interface</c>, or null for any interface.</summary>
    public string? Interface { get; init; }

    /// <summary>The binding for a connection that has no client.</summary>
    public SourceBinding Own => new(Address, Port, LastPort, Interface);

    /// <summary>Whether a connection uses its client's address, and so belongs to that client alone.</summary>
    public bool IsClients => Use is UseSource.Client or UseSource.ClientIp;
}
