using System.Net;

namespace Buoy.Balancer.State;

/// <summary>An invalid HTTP message, for <c>show errors</c> (management manual 9.3).</summary>
/// <param name="Backend">The backend, or -1 if none was chosen.</param>
/// <param name="Bytes">The bytes of the message that were received.</param>
/// <param name="At">The offset of the error.</param>
internal sealed record CapturedError(
    int Number, DateTimeOffset Time, bool Request, int Frontend, int Backend, int Server, IPEndPoint? Client,
    byte[] Bytes, int At);

/// <summary>The last invalid request of each frontend and the last invalid response of each backend.</summary>
internal sealed class CapturedErrors(int proxies)
{
    private readonly CapturedError?[] _requests = new CapturedError?[proxies];
    private readonly CapturedError?[] _responses = new CapturedError?[proxies];
    private int _count;

    /// <summary>The total number of errors captured so far.</summary>
    public int Count => Volatile.Read(ref _count);

    public void Add(
        bool request, int frontend, int backend, int server, IPEndPoint? client, ReadOnlySpan<byte> bytes, int at)
    {
        int number = Interlocked.Increment(ref _count) - 1;
        var error = new CapturedError(
            number, Linux.LocalTime.Now, request, frontend, backend, server, client, bytes.ToArray(), at);
        Volatile.Write(ref (request ? ref _requests[frontend] : ref _responses[backend]), error);
    }

    /// <summary>Returns the errors of a proxy, the request before the response.</summary>
    public IEnumerable<CapturedError> Of(int proxy, bool requests, bool responses)
    {
        if (requests && Volatile.Read(ref _requests[proxy]) is { } request)
        {
            yield return request;
        }

        if (responses && Volatile.Read(ref _responses[proxy]) is { } response)
        {
            yield return response;
        }
    }
}
