namespace Buoy.Tls;

/// <summary>
/// An exception that leaves a callback of OpenSSL aborts the process. So a callback catches it, fails its handshake,
/// and tells it here.
/// </summary>
public static class CallbackFaults
{
    /// <summary>Called on the thread of the handshake.</summary>
    public static Action<Exception>? Report { get; set; }

    /// <summary>Reports the exception, and returns the result with which the callback fails.</summary>
    internal static int Fail(Exception error, int result)
    {
        Report?.Invoke(error);
        return result;
    }
}
