using System.Net;

namespace Buoy.Linux.Sockets;

/// <summary>The source address, port range and interface of an outgoing connection.</summary>
/// <param name="Address">The source address. With the wildcard address, the kernel chooses.</param>
/// <param name="Port">The first source port to try. With 0, the kernel chooses.</param>
/// <param name="LastPort">The last source port to try.</param>
/// <param name="Interface">The interface to bind to, or null for any.</param>
public sealed record SourceBinding(IPAddress Address, int Port, int LastPort, string? Interface);
