using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Buoy.Linux.Processes;

namespace Buoy.Features.Demo.Lab;

/// <summary>What the client measured in the interval between two "mark" commands.</summary>
/// <param name="Mark">The interval's name, from the "mark" command that ended it.</param>
/// <param name="Requests">New connections begun in it.</param>
/// <param name="Failed">How many of them failed or got no response within the timeout.</param>
/// <param name="OutageMs">
/// The longest time from the start of a failed or delayed request to the end of the next prompt one. It is 0 if all
/// were prompt.
/// </param>
/// <param name="Errors">Failures by kind.</param>
/// <param name="P50Ms">Median time of successful requests.</param>
/// <param name="P99Ms">99th percentile of them.</param>
/// <param name="Via">Addresses of the nodes that carried requests.</param>
/// <param name="Servers">API servers that answered.</param>
/// <param name="LongAlive">Long-lived streams still receiving.</param>
/// <param name="LongEnded">Long-lived streams that were closed in the interval. Each is opened again.</param>
/// <param name="Delayed">Requests that succeeded late, for instance after a repeated SYN.</param>
/// <param name="LongestMs">Time of the slowest successful request.</param>
internal sealed record LabInterval(
    string Mark, int Requests, int Failed, double OutageMs, IReadOnlyDictionary<string, int> Errors, double P50Ms,
        double P99Ms,
    IReadOnlyList<string> Via, IReadOnlyList<string> Servers, int LongAlive, int LongEnded, int Delayed = 0,
    double LongestMs = 0);

/// <summary>A line of the client's output: a change of the service as it sees it, or a finished interval.</summary>
internal sealed record LabClientEvent(string Kind, LabInterval? Interval = null, string? Error = null);

/// <summary>Source-generated JSON of the lab.</summary>
[JsonSerializable(typeof(LabClientEvent))]
[JsonSerializable(typeof(List<LabInterval>))]
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
internal sealed partial class LabJson : JsonSerializerContext;

/// <summary>
/// The client on the segment: a new TLS connection with <c>GET /readyz</c> at intervals, and watch streams held open.
/// It prints <c>up</c> and <c>down</c> as the service changes, and an interval's figures for every line "mark NAME" on
/// its standard input. After "ask" it prints <c>asked</c>, and <c>up</c> when a request begun later is answered.
/// </summary>
internal sealed class LabClient
{
    /// <summary>The default time between two requests, and the default time limit for a response.</summary>
    public const int DefaultIntervalMs = 10, DefaultTimeoutMs = 400;

    /// <summary>A later response counts as delayed.</summary>
    private const int PromptMs = 400;

    /// <summary>
    /// The maximum number of requests in progress while the CPUs are busy with other work. More would compete for CPU
    /// time until none gets a response.
    /// </summary>
    private const int MaxOnABusyMachine = 4;
    private const int RequestsPerCpuSample = 25;
    private readonly IPEndPoint _target;
    private readonly object _gate = new();
    private readonly List<(long Start, long End, string? Error, string Via, string Server)> _done = [];

    /// <summary>The start times of the requests in progress.</summary>
    private readonly List<long> _underWay = [];
    private readonly int _streams;
    private readonly int _timeoutMs;
    private readonly int _everyMs;
    private int _alive;
    private int _ended;
    private bool? _up;

    /// <summary>
    /// When the latest failed request began, or the "ask" command came. A success that began earlier does not prove
    /// that the service is up.
    /// </summary>
    private long _doubtedAt;

    private LabClient(IPEndPoint target, int streams, int patienceMs, int everyMs)
    {
        _target = target;
        _streams = streams;
        _timeoutMs = patienceMs;
        _everyMs = everyMs;
    }

    /// <summary><c>lab client ADDRESS:PORT STREAMS [TIMEOUT [INTERVAL]]</c>, with both times in ms.</summary>
    public static int Run(string[] args)
    {
        var target = IPEndPoint.Parse(args[0]);
        int streams = int.Parse(args[1], CultureInfo.InvariantCulture);
        int timeoutMs = args.Length > 2 ? int.Parse(args[2], CultureInfo.InvariantCulture) : DefaultTimeoutMs;
        int intervalMs = args.Length > 3 ? int.Parse(args[3], CultureInfo.InvariantCulture) : DefaultIntervalMs;
        var client = new LabClient(target, streams, timeoutMs, intervalMs);
        var requests = Threads.Start("requests", client.Requests);
        for (int i = 0; i < client._streams; i++)
        {
            _ = client.Stream();
        }

        while (Console.In.ReadLine() is { } line)
        {
            if (line.StartsWith("mark ", StringComparison.Ordinal))
            {
                client.Print(new LabClientEvent("interval", client.Interval(line[5..])));
            }
            else if (line == "ask")
            {
                client.Ask();
            }
        }

        return 0;
    }

    private static double Ms(long ticks) => ticks * 1000.0 / Stopwatch.Frequency;

    private static string Word(string text, int number)
    {
        var words = text.Trim().Split(' ');
        return words.Length > number ? words[number] : "";
    }

    private void Requests()
    {
        long next = Stopwatch.GetTimestamp();
        long step = Stopwatch.Frequency * _everyMs / 1000;
        var processors = new ProcessorUse();
        bool busy = true;
        for (int i = 1; ; i++)
        {
            if (i % RequestsPerCpuSample == 0)
            {
                busy = processors.Take() >= ProcessorUse.Starved;
            }

            lock (_gate)
            {
                // Requests that wait to retransmit their SYN do not count: they use no CPU time, and must not hide the
                // end of an outage.
                long start = Stopwatch.GetTimestamp();
                if (!busy || _underWay.Count(began => Ms(start - began) <= PromptMs) < MaxOnABusyMachine)
                {
                    _underWay.Add(start);
                    _ = Task.Run(() => SendRequest(start));
                }
            }

            next += step;
            long now = Stopwatch.GetTimestamp();
            if (next > now)
            {
                Thread.Sleep(TimeSpan.FromMilliseconds(Ms(next - now)));
            }
            else if (Ms(now - next) > 500)
            {
                next = now; // The machine stalled. Do not catch up in a burst.
            }
        }
    }

    private async Task SendRequest(long start)
    {
        string? error = null;
        string via = "", server = "", stage = "connect";
        try
        {
            using var patience = new CancellationTokenSource(_timeoutMs);
            using var socket =
                new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await socket.ConnectAsync(_target, patience.Token).ConfigureAwait(false);
            stage = "TLS";
            using var stream = await Secure(socket, patience.Token).ConfigureAwait(false);
            stage = "answer";
            await stream.WriteAsync("GET /readyz HTTP/1.1\r\nHost: kubernetes\r\n\r\n"u8.ToArray(),
                patience.Token).ConfigureAwait(false);
            var buffer = new byte[2048];
            int n = await stream.ReadAsync(buffer, patience.Token).ConfigureAwait(false);
            string text = Encoding.ASCII.GetString(buffer, 0, n);
            int body = text.IndexOf("\r\n\r\n", StringComparison.Ordinal);
            if (!text.StartsWith("HTTP/1.1 200", StringComparison.Ordinal) || body < 0)
            {
                error = n == 0 ? "closed" : "bad answer";
            }
            else
            {
                server = Word(text[body..], 1);
                via = Word(text[body..], 2);
            }
        }
        catch (OperationCanceledException)
        {
            error = stage + " time-out";
        }
        catch (SocketException e)
        {
            error = $"{stage}: {e.SocketErrorCode}";
        }
        catch (Exception e) when (e is IOException or System.Security.Authentication.AuthenticationException)
        {
            error = stage + ": closed";
        }

        Note(start, Stopwatch.GetTimestamp(), error, via, server);
    }

    private void Note(long start, long end, string? error, string via, string server)
    {
        lock (_gate)
        {
            _done.Add((start, end, error, via, server));
            _underWay.Remove(start);
            Monitor.PulseAll(_gate);
            if (error is not null)
            {
                _doubtedAt = Math.Max(_doubtedAt, start);
            }

            if (error is null && start < _doubtedAt)
            {
                return;
            }

            if (_up != (error is null))
            {
                _up = error is null;
                Print(new LabClientEvent(_up.Value ? "up" : "down", Error: error));
            }
        }
    }

    private void Ask()
    {
        lock (_gate)
        {
            _doubtedAt = Stopwatch.GetTimestamp();
            _up = null;
            Print(new LabClientEvent("asked"));
        }
    }

    private LabInterval Interval(string mark)
    {
        lock (_gate)
        {
            // A request belongs to the interval in which it began. Failing requests take longest, so the open ones must
            // be waited for.
            long end = Stopwatch.GetTimestamp();
            while (_underWay.Exists(start => start < end))
            {
                Monitor.Wait(_gate);
            }

            var all = _done.Where(d => d.Start < end).OrderBy(d => d.Start).ToList();
            _done.RemoveAll(d => d.Start < end);
            double outage = 0;
            long? from = null;
            foreach (var d in all)
            {
                if (d.Error is not null || Ms(d.End - d.Start) > PromptMs)
                {
                    from ??= d.Start;
                }
                else if (from is { } f)
                {
                    outage = Math.Max(outage, Ms(d.End - f));
                    from = null;
                }
            }

            if (from is { } open)
            {
                outage = Math.Max(outage, Ms(end - open));
            }

            var times = all.Where(d => d.Error is null).Select(d => Ms(d.End - d.Start)).Order().ToArray();
            int ended = _ended;
            _ended = 0;
            double median = times.Length == 0 ? 0 : Math.Round(times[times.Length / 2], 2);
            double p99 = times.Length == 0 ? 0 : Math.Round(times[(int)(times.Length * 0.99)], 2);
            return new LabInterval(
                mark, all.Count, all.Count(d => d.Error is not null), Math.Round(outage, 1),
                all.Where(d => d.Error is not null).GroupBy(d => d.Error!).ToDictionary(g => g.Key, g => g.Count()),
                median, p99,
                [.. all.Where(d => d.Via.Length > 0).Select(d => d.Via).Distinct()],
                [.. all.Where(d => d.Server.Length > 0).Select(d => d.Server).Distinct().Order()], _alive, ended,
                times.Count(static time => time > PromptMs), Math.Round(times.LastOrDefault(), 2));
        }
    }

    private async Task Stream()
    {
        while (true)
        {
            bool counted = false;
            try
            {
                using var socket =
                    new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                using var start = new CancellationTokenSource(5000);
                await socket.ConnectAsync(_target, start.Token).ConfigureAwait(false);
                using var stream = await Secure(socket, start.Token).ConfigureAwait(false);
                await stream.WriteAsync("GET /api/v1/watch HTTP/1.1\r\nHost: kubernetes\r\n\r\n"u8.ToArray(),
                    start.Token).ConfigureAwait(false);
                var buffer = new byte[4096];
                while (true)
                {
                    // An event comes every 100 ms: three seconds of silence mean that the stream is dead.
                    using var patience = new CancellationTokenSource(3000);
                    if (await stream.ReadAsync(buffer, patience.Token).ConfigureAwait(false) == 0)
                    {
                        break;
                    }

                    if (!counted)
                    {
                        counted = true;
                        Interlocked.Increment(ref _alive);
                    }
                }
            }
            catch (Exception e) when (e is OperationCanceledException or SocketException or IOException
                or System.Security.Authentication.AuthenticationException)
            {
                // However the stream failed, the client must open a new one.
                await Task.Delay(50).ConfigureAwait(false);
            }

            if (counted)
            {
                Interlocked.Decrement(ref _alive);
                Interlocked.Increment(ref _ended);
            }
        }
    }

    private static async Task<SslStream> Secure(Socket socket, CancellationToken cancel)
    {
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: false));
        await stream.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = "kubernetes",
                // The lab's servers make their certificates themselves; the client measures reachability, not identity.
                RemoteCertificateValidationCallback = static (_, _, _, _) => true,
                CertificateChainPolicy = new X509ChainPolicy
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust,
                    RevocationMode = X509RevocationMode.NoCheck,
                    DisableCertificateDownloads = true,
                },
            },
            cancel).ConfigureAwait(false);
        return stream;
    }

    private void Print(LabClientEvent e)
    {
        lock (Console.Out)
        {
            Console.Out.WriteLine(JsonSerializer.Serialize(e, LabJson.Default.LabClientEvent));
            Console.Out.Flush();
        }
    }
}
