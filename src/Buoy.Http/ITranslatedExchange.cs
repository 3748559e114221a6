namespace Buoy.Http;

/// <summary>One request and its response in another protocol, for a caller that speaks HTTP/1.1.</summary>
public interface ITranslatedExchange
{
    bool IsOver { get; }

    /// <summary>The bytes to send for that request.</summary>
    byte[] Send(ReadOnlySpan<byte> request);

    /// <summary>Takes bytes of the server. Gives what they hold of the response, and what to send back.</summary>
    byte[] Receive(ReadOnlySpan<byte> frames, out byte[] reply);
}
