namespace Buoy.Http;

/// <summary>Routes, pauses and counts must take a request for the same site as its server does.</summary>
public static class HostNames
{
    /// <summary>Returns the host of a Host header without its port and its final dot. The case is kept.</summary>
    public static ReadOnlySpan<byte> Bare(ReadOnlySpan<byte> authority)
    {
        var host = authority[..RequestTarget.PortAt(authority)];

        // nginx ends a name at its first colon, as in "example.com:80:80".
        if (host is not [(byte)'[', ..] && host.IndexOf((byte)':') is > 0 and int colon)
        {
            host = host[..colon];
        }

        return host.TrimEnd((byte)'.');
    }
}
