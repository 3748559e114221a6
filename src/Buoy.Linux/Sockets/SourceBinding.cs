using System.Net;

namespace Buoy.Linux;

/// <summary>What a connection is to come from.</summary>
/// <param name="Address">Any = the kernel's choice.</param>
/// <param name="Port">First of the ports that are tried; 0 = the kernel's choice.</param>
/// <param name="LastPort">Last of them.</param>
/// <param name="Interface">null = any.</param>
public sealed record SourceBinding(IPAddress Address, int Port, int LastPort, string? Interface);
