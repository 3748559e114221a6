namespace Buoy.Http;

/// <summary>One request and its response in another protocol, for a caller that speaks HTTP/1.1.</summary>
public interface ITranslatedExchange
{
    bool IsOver { get; }

    /// <summary>Translates an HTTP/1.1 request into the bytes to send to the server.</summary>
    byte[] Send(ReadOnlySpan<byte> request);

    /// <summary>
    /// Takes bytes from the server, and returns the part of the response that they contain. <paramref name="reply"/>
    /// gets the bytes to send back to the server.
    /// </summary>
    byte[] Receive(ReadOnlySpan<byte> frames, out byte[] reply);
}
