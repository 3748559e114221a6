using System.Diagnostics;
using System.Text.Json;
using Buoy.Linux.Processes;

namespace Buoy.Features.Demo.Lab;

/// <summary>
/// Starts the lab's client process, and reads its reports: whether the service is up, and the figures of each interval.
/// </summary>
internal sealed class LabObserver : IDisposable
{
    private readonly Process _process;
    private readonly Thread _reader;
    private readonly object _gate = new();
    private readonly Queue<LabInterval> _intervals = new();
    private bool _up;
    private int _unansweredAsks;
    private string? _error;
    private bool _ended;

    /// <summary>Starts the client in the world's client host.</summary>
    /// <param name="world">The lab to start it in.</param>
    /// <param name="program">The program under test, which has the client.</param>
    /// <param name="streams">Long-lived streams that it holds.</param>
    /// <param name="timeoutMs">The time limit for a response, in ms.</param>
    /// <param name="intervalMs">Time between two requests, ms.</param>
    public LabObserver(LabWorld world, string program, int streams, int timeoutMs = LabClient.DefaultTimeoutMs,
        int intervalMs = LabClient.DefaultIntervalMs)
    {
        // With OpenSSL's defaults the key exchange is X25519, as with kubectl. If the machine prefers P-384, a hundred
        // handshakes a second use two CPUs, and the client would measure its own slowness.
        _process = world.StartInHost("client",
            ["env", "OPENSSL_CONF=/dev/null",
                program, "lab", "client", $"{world.Network.Vip}:{world.Network.Port}", $"{streams}",
                $"{timeoutMs}", $"{intervalMs}"]);
        _reader = Threads.Start("observer", Read);
    }

    /// <summary>What the client knows of the service, for messages.</summary>
    public string State
    {
        get
        {
            lock (_gate)
            {
                if (_ended)
                {
                    return "ended";
                }

                if (_up)
                {
                    return "served";
                }

                return $"not served ({_error ?? "no request has ended"})";
            }
        }
    }

    /// <summary>
    /// Waits until a request that begins after this call gets a response. Returns false if that does not happen within
    /// <paramref name="milliseconds"/>.
    /// </summary>
    public bool WaitUp(int milliseconds)
    {
        lock (_gate)
        {
            if (_ended)
            {
                return false;
            }

            _unansweredAsks++;
        }

        Send("ask");
        return Wait(() => _unansweredAsks == 0 && _up, milliseconds);
    }

    /// <summary>Ends the interval, and returns its figures when all requests that began in it have ended.</summary>
    public LabInterval EndInterval(string name)
    {
        Send("mark " + name);
        if (!Wait(() => _intervals.Count > 0, 30_000))
        {
            throw new LabException("the demo's client does not respond");
        }

        lock (_gate)
        {
            return _intervals.Dequeue();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.StandardInput.Close();
            if (!_process.WaitForExit(2000))
            {
                _process.Kill(entireProcessTree: true);
            }
        }
    }

    private void Send(string line)
    {
        _process.StandardInput.WriteLine(line);
        _process.StandardInput.Flush();
    }

    private bool Wait(Func<bool> condition, int milliseconds)
    {
        long end = Environment.TickCount64 + milliseconds;
        lock (_gate)
        {
            while (!condition())
            {
                long left = end - Environment.TickCount64;
                if (left <= 0 || _ended)
                {
                    return false;
                }

                Monitor.Wait(_gate, (int)left);
            }

            return true;
        }
    }

    private void Read()
    {
        while (_process.StandardOutput.ReadLine() is { } line)
        {
            var e = JsonSerializer.Deserialize(line, LabJson.Default.LabClientEvent);
            lock (_gate)
            {
                switch (e?.Kind)
                {
                    case "up":
                        _up = true;
                        break;
                    case "down":
                        _up = false;
                        _error = e.Error;
                        break;
                    case "asked":
                        _up = false;
                        _unansweredAsks--;
                        break;
                    case "interval" when e.Interval is not null:
                        _intervals.Enqueue(e.Interval);
                        break;
                }

                Monitor.PulseAll(_gate);
            }
        }

        lock (_gate)
        {
            _ended = true;
            Monitor.PulseAll(_gate);
        }
    }
}
