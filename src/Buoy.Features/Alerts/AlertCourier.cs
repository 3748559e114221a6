using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Buoy.Control;
using Buoy.Features.Alerts.Planning;
using Buoy.Features.Probes;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;

namespace Buoy.Features.Alerts;

/// <summary>
/// Delivers a message. Its errors reach the log and the status, so they quote no exception's text and no program's
/// output: either could hold a URL.
/// </summary>
/// <param name="directory">Where a program's input lies while it runs.</param>
public sealed class AlertCourier(string directory)
{
    private const string SearchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    /// <summary>The limit of each attempt to connect, and then of the request. A program gets twice as long.</summary>
    public int LimitSeconds { get; init; } = 10;

    /// <summary>Returns the path of this machine's sendmail, or null.</summary>
    public static string? FindSendmail() =>
        SearchPath.Split(':').Select(static path => $"{path}/sendmail").FirstOrDefault(File.Exists);

    /// <summary>
    /// Runs work on a thread of its own, because the pool's threads have the loop's priority. If no thread can be
    /// started, the task fails.
    /// </summary>
    internal static Task<T> OnOwnThread<T>(Func<T> work) => Threads.Run("alert", () =>
    {
        ProcessControl.MakeThreadOrdinary();
        return work();
    });

    /// <summary>Returns why the delivery has failed, or null. It never throws, and never blocks the caller.</summary>
    public async Task<string?> Deliver(AlertDelivery delivery, string node)
    {
        // Nothing can interrupt the resolver, or a read from a disk that hangs.
        int seconds = 4 * LimitSeconds;
        try
        {
            return await OnOwnThread(() => Send(delivery, node)).WaitAsync(TimeSpan.FromSeconds(seconds));
        }
        catch (TimeoutException)
        {
            return $"no result within {seconds} s";
        }
        catch (ThreadShortageException e)
        {
            return e.Message;
        }
        catch (Exception e)
        {
            return $"an error of the node ({e.GetType().Name})";
        }
    }

    private static HttpRequestMessage Request(Uri url, string? json)
    {
        var request = new HttpRequestMessage(json is null ? HttpMethod.Get : HttpMethod.Post, url);
        request.Headers.TryAddWithoutValidation("User-Agent", "buoy-alert");
        if (url.UserInfo != "")
        {
            byte[] credentials = Encoding.UTF8.GetBytes(Uri.UnescapeDataString(url.UserInfo));
            request.Headers.Authorization = new("Basic", Convert.ToBase64String(credentials));
        }

        if (json is not null)
        {
            request.Content = new StringContent(json, new MediaTypeHeaderValue("application/json"));
        }

        return request;
    }

    private string? Send(AlertDelivery delivery, string node)
    {
        var text = new AlertText(delivery, node);
        string target = delivery.Recipient.Target;
        return delivery.Recipient.Kind switch
        {
            RecipientKind.Webhook => Call(new Uri(target), text.ToJson()),
            RecipientKind.Heartbeat => Call(new Uri(target), json: null),
            RecipientKind.Command => Run("the program", target, [], text.ToJson()),
            _ when FindSendmail() is { } sendmail => Run("sendmail", sendmail, ["-i", target], text.ToMail()),
            _ => "sendmail is not installed",
        };
    }

    private string? Call(Uri url, string? json)
    {
        IPAddress[] addresses;
        try
        {
            addresses = Dns.GetHostAddresses(url.IdnHost);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return "its host name has no address";
        }

        // One address of each family is tried, so that a broken IPv6 route leaves time for IPv4.
        string? error = "its host name has no address";
        foreach (var family in addresses.GroupBy(static address => address.AddressFamily))
        {
            using var socket = Connect(new IPEndPoint(family.Shuffle().First(), url.Port), out error);
            if (socket is not null)
            {
                return Exchange(socket, url, json);
            }
        }

        return error;
    }

    private Socket? Connect(IPEndPoint server, out string? error)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(LimitSeconds));
        Socket? socket = null;
        try
        {
            socket = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            using var abort = limit.Token.Register(socket.Dispose);
            socket.Connect(server);
            error = null;
            return socket;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            socket?.Dispose();
            error = $"no connection within {LimitSeconds} s";
            if (!limit.IsCancellationRequested && e is SocketException refusal)
            {
                error = $"no connection ({new SocketException((int)refusal.SocketErrorCode).Message})";
            }

            return null;
        }
    }

    private string? Exchange(Socket socket, Uri url, string? json)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(LimitSeconds));
        using var abort = limit.Token.Register(socket.Dispose);
        using var tls = url.Scheme == "https" ? new ProbeTls() : null;
        string missing = "no TLS handshake";
        try
        {
            using var plain = new NetworkStream(socket);
            using var encrypted = tls is null ? null : new SslStream(plain);
            encrypted?.AuthenticateAsClient(tls!.Options(url.IdnHost));

            missing = "no response";
            using var client = ProbeClient.ClientOn((Stream?)encrypted ?? plain);
            using var request = Request(url, json);
            using var response = client.Send(request, limit.Token);
            return response.IsSuccessStatusCode ? null : $"status {(int)response.StatusCode}";
        }
        catch (AuthenticationException) when (tls?.Refusal is { } refusal)
        {
            return ProbeClient.Printable(refusal);
        }
        catch (Exception) when (limit.IsCancellationRequested)
        {
            return $"{missing} within {LimitSeconds} s";
        }
        catch (Exception e) when (e is SocketException or IOException or AuthenticationException
            or HttpRequestException)
        {
            return missing;
        }
    }

    private string? Run(string name, string program, string[] arguments, string input)
    {
        if (!File.Exists(program))
        {
            return $"{name} is not installed";
        }

        // With a file in place of a pipe, a program that reads nothing cannot block the write.
        string path = Path.Combine(directory, $"alert-{Guid.NewGuid():N}");
        using var file = new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, UnixCreateMode = AtomicFile.OwnerOnly,
        });
        File.Delete(path);
        RandomAccess.Write(file.SafeFileHandle, Encoding.UTF8.GetBytes(input), 0);
        using var nowhere = File.OpenHandle("/dev/null", FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        int output = nowhere.DangerousGetHandle().ToInt32();
        try
        {
            using var process = SpawnedProcess.Start(program, arguments,
                [$"PATH={SearchPath}", "HOME=/root", "LANG=C.UTF-8"], output, output,
                stdin: file.SafeFileHandle.DangerousGetHandle().ToInt32());
            return Await(name, process);
        }
        catch (LinuxException)
        {
            return $"{name} cannot be started";
        }
    }

    private string? Await(string name, PidFd process)
    {
        int seconds = 2 * LimitSeconds;
        if (!process.WaitForEnd(seconds * 1000))
        {
            _ = process.SignalGroup(ProcessControl.SigKill);
            _ = process.WaitForEnd(LimitSeconds * 1000);
            _ = process.TryReap();
            return $"{name} did not end within {seconds} s";
        }

        return process.TryReap() switch
        {
            { Signalled: false, Code: 0 } => null,
            { Signalled: false, Code: var code } => $"{name} exited with {code}",
            _ => $"{name} was killed",
        };
    }
}
