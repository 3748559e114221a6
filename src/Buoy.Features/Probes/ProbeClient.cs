using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Buoy.Control;
using Buoy.Linux.Processes;

namespace Buoy.Features.Probes;

/// <summary>Sends a probe as a new client would: nothing is kept from one request to the next.</summary>
public static class ProbeClient
{
    private const int MaxBody = 1 << 20, ReadSize = 16 << 10, MaxMessage = 300;
    private const string NoConnection = "no connection";

    /// <summary>Returns the first result that passes, or else the last. It never throws.</summary>
    /// <param name="requests">The number of tries. Those that have not begun when one passes are dropped.</param>
    /// <param name="connected">Receives the local address of each connection, on another thread.</param>
    internal static async Task<ProbeResult> Send(
        Probe probe, int requests, Action<IPAddress> connected, ProbeGate? gate = null)
    {
        gate ??= new();
        ProbeResult? success = null;
        var results = Enumerable.Range(0, requests).Select(number => gate.Run(isSpare: number > 0, Try)).ToList();
        await foreach (var done in Task.WhenEach(results))
        {
            if (await done is { Passed: true } passed)
            {
                return passed;
            }
        }

        return await results[^1];

        async Task<ProbeResult> Try()
        {
            var result = Volatile.Read(ref success) ?? await SendOnOwnThread(probe, connected);
            if (result.Passed)
            {
                Volatile.Write(ref success, result);
            }

            return result;
        }
    }

    /// <summary>
    /// Sends one request on a thread of its own. TLS must avoid the thread pool, whose threads have the loop's priority
    /// and renew the witness's lease.
    /// </summary>
    private static async Task<ProbeResult> SendOnOwnThread(Probe probe, Action<IPAddress> connected)
    {
        try
        {
            var request = Threads.Run("probe", () =>
            {
                ProcessControl.MakeThreadOrdinary();
                var socket = new Socket(probe.Target.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                return SendOn(socket, probe, connected);
            });

            // The probe's own timeout cannot interrupt a read from a disk that hangs.
            return await request.WaitAsync(TimeSpan.FromSeconds(probe.Timeout + Probe.DefaultTimeout));
        }
        catch (Exception e)
        {
            return new(false, $"an error of its node ({Printable(e.Message)})") { IsOwnFault = true };
        }
    }

    /// <summary>Connects a new socket, sends one request on it, and closes it. It blocks.</summary>
    public static ProbeResult SendOn(Socket unconnected, Probe probe, Action<IPAddress>? connected = null)
    {
        using var socket = unconnected;
        var url = new Uri(probe.Url);
        using var tls = url.Scheme == "https" ? new ProbeTls(probe) : null;
        socket.NoDelay = true;
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(probe.Timeout));
        using var abort = limit.Token.Register(socket.Dispose);
        string missing = NoConnection;
        try
        {
            socket.Connect(probe.Target);
            connected?.Invoke(((IPEndPoint)socket.LocalEndPoint!).Address);
            if (probe.OnlyConnects)
            {
                return new(true, "a connection");
            }

            missing = "no TLS handshake";
            using var plain = new NetworkStream(socket);
            using var encrypted = tls is null ? null : new SslStream(plain);
            encrypted?.AuthenticateAsClient(tls!.Options(url.IdnHost));

            missing = "no response";
            using var client = ClientOn((Stream?)encrypted ?? plain);
            using var request = Request(url);
            using var response = client.Send(request, limit.Token);

            missing = "no complete body";
            var result = Judge(probe, response);
            limit.Token.ThrowIfCancellationRequested();
            if (result is { Passed: false, Status: < 500 })
            {
                return BlameOwnCertificate(result, probe, tls);
            }

            return result;
        }
        catch (AuthenticationException) when (tls?.Refusal is { } refusal)
        {
            return new(false, Printable(refusal)) { IsCertificateFault = true };
        }
        catch (Exception) when (limit.IsCancellationRequested)
        {
            return new(false, $"{missing} within {probe.Timeout} s");
        }
        catch (Exception e) when (e is SocketException or IOException or AuthenticationException
            or HttpRequestException)
        {
            var failure = new ProbeResult(false, Printable($"{missing} ({e.GetBaseException().Message.TrimEnd('.')})"));
            if (missing == NoConnection)
            {
                return failure;
            }

            return BlameOwnCertificate(failure, probe, tls);
        }
    }

    /// <summary>
    /// Blames a failure on the probe's client certificate if that is not valid now. A server is right to reject it, so
    /// the failure says nothing about real clients. A server may reject it in the handshake, by closing, or with an
    /// error page.
    /// </summary>
    private static ProbeResult BlameOwnCertificate(ProbeResult failure, Probe probe, ProbeTls? tls)
    {
        if (tls?.DescribeOutdatedClient() is not { } outdated)
        {
            return failure;
        }

        string cause = Printable($"{probe.Cert} has {outdated}");
        return failure with { Got = $"{failure.Got}, and {cause}", IsOwnFault = true };
    }

    internal static HttpMessageInvoker ClientOn(Stream connection)
    {
        int uses = 0;
        return new(new SocketsHttpHandler
        {
            AllowAutoRedirect = false, UseProxy = false, UseCookies = false, MaxResponseDrainSize = 0,

            // The handler repeats a GET whose connection closes without a response, and that would hide the fault.
            ConnectCallback = (_, _) => uses++ == 0 ? new(connection) : throw new IOException("the connection closed"),
        });
    }

    private static HttpRequestMessage Request(Uri url)
    {
        // Many sites deny a request without these, and every real client sends them.
        var request = new HttpRequestMessage(HttpMethod.Get, url);
        request.Headers.TryAddWithoutValidation("User-Agent", "buoy-probe");
        request.Headers.TryAddWithoutValidation("Accept", "*/*");
        return request;
    }

    private static ProbeResult Judge(Probe probe, HttpResponseMessage response)
    {
        int status = (int)response.StatusCode;
        var failure = new ProbeResult(false, $"status {status}") { Status = status };
        bool isExpected = probe.Status is null ? status < 400 : status == probe.Status;
        if (!isExpected)
        {
            return failure;
        }

        var url = new Uri(probe.Url);
        if (status is >= 300 and < 400 && Uri.TryCreate(url, response.Headers.Location, out var next) && next == url)
        {
            return failure with { Got = $"status {status}, which redirects to the same URL" };
        }

        using var body = response.Content.ReadAsStream();
        if (ReadAndFind(body, Encoding.UTF8.GetBytes(probe.Text ?? "")))
        {
            return failure with { Passed = true };
        }

        return failure with { Got = $"status {status} without that text" };
    }

    /// <summary>
    /// Returns whether the body contains the text. It reads on after a match, because a body that stalls or breaks off
    /// would fail a real client too.
    /// </summary>
    private static bool ReadAndFind(Stream body, byte[] text)
    {
        byte[] buffer = new byte[text.Length + ReadSize];
        bool isFound = text.Length == 0;
        int total = 0, kept = 0;
        while (total < MaxBody)
        {
            int count = body.Read(buffer, kept, Math.Min(ReadSize, MaxBody - total));
            if (count <= 0)
            {
                break;
            }

            var window = buffer.AsSpan(0, kept + count);
            isFound |= window.IndexOf(text) >= 0;
            total += count;
            kept = Math.Min(text.Length, window.Length);
            window[^kept..].CopyTo(buffer);
        }

        return isFound;
    }

    /// <summary>
    /// Shortens a message and removes control characters, because it can quote the server and is shown on terminals.
    /// </summary>
    internal static string Printable(string text) => TerminalText.Of(text, MaxMessage).TrimEnd('.');
}
