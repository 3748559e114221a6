namespace Buoy.Http;

/// <summary>Properties of request methods (RFC 9110, 9.2).</summary>
public static class RequestMethod
{
    /// <summary>Whether a request may be sent again although a server may have processed it.</summary>
    public static bool IsIdempotent(ReadOnlySpan<byte> method)
    {
        bool isRead = method.SequenceEqual("GET"u8) || method.SequenceEqual("HEAD"u8);
        return isRead
            || method.SequenceEqual("PUT"u8)
            || method.SequenceEqual("DELETE"u8)
            || method.SequenceEqual("OPTIONS"u8)
            || method.SequenceEqual("TRACE"u8);
    }
}
