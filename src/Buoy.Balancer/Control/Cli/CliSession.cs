using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Balancer.Links;
using Buoy.Balancer.Logging;
using Buoy.Balancer.Stats;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// One connection to a stats socket (management manual 9.3). Without <c>prompt</c> the lines that came are answered
/// and the connection closes; with it, each is answered and a prompt follows. An empty line ends every answer.
/// </summary>
public sealed class CliSession(EventLoop loop, ControlPlane plane, int fd, CliLevel level)
{
    /// <summary>The prefix of a line with which the master process passes on the level of its own session.</summary>
    internal const string LevelPrefix = "_level ";

    /// <summary>
    /// The prefix of a command that gets no response. The master process uses it to forward a setting of its own
    /// session.
    /// </summary>
    internal const string QuietPrefix = "_quiet ";

    /// <summary>
    /// The maximum size of a line or a payload, in bytes. A longer list must be sent in several commands.
    /// </summary>
    internal const int MaxCommand = 4 << 20;

    internal const string TooBig =
        "Nothing was run from here on, because a line or a payload is longer than 4 MiB.\n";

    /// <summary>
    /// Bytes read in one event loop iteration. The rest waits in the socket, so health checks run in between.
    /// </summary>
    internal const int ReadSize = 16384;

    /// <summary>
    /// A file of commands arrives in pieces. Without a prompt, the session closes after this many ms without input.
    /// </summary>
    internal const int BatchPause = 250;

    private readonly List<byte> _input = [];
    private readonly StringBuilder _payload = new();

    /// <summary>The commands of the current line that have not run yet.</summary>
    private readonly Queue<string[]> _commands = [];
    private EventLoop.LoopTimer? _wait;
    private Listing? _listing;
    private EventLoop.LoopTimer? _nextSlice;
    private bool _inputEnded;
    private bool _anyLine;
    private int _commandLines;
    private string? _payloadOf;
    private string _payloadEnd = "";
    private ArrayBufferWriter<byte> _output = new();
    private int _sent;
    private PromptMode _prompt;
    private bool _closing;
    private bool _closed;
    private bool _writing;
    private bool _isHeld;
    private EventLoop.LoopTimer? _idle;
    private LogRing? _followed;
    private long _next;

    internal LinkStream Stream { get; init; } = new(fd);

    /// <summary>The session's current permission level, which can only be lowered.</summary>
    public CliLevel Level { get; set; } = level;

    /// <summary>The permission level that the session's socket grants.</summary>
    public CliLevel Granted { get; } = level;

    /// <summary>Time in ms without input or progress after which it is closed.</summary>
    public int Timeout { get; set; } = plane.State.Config.Global.StatsTimeout;

    /// <summary><c>set severity-output</c>: none, number, string.</summary>
    public string SeverityOutput { get; set; } = "none";

    /// <summary><c>expert-mode on</c>.</summary>
    public bool Expert { get; set; }

    /// <summary><c>experimental-mode on</c>.</summary>
    public bool Experimental { get; set; }

    /// <summary>Whether the session may fetch the listening sockets (<c>expose-fd listeners</c>).</summary>
    public bool Exposed { get; init; }

    /// <summary>Whether the session came through the socket reserved for the cluster daemon.</summary>
    internal bool IsFromClusterSocket { get; init; }

    /// <summary>The payload lines that followed the running command, or null if there are none.</summary>
    public string? Payload { get; internal set; }

    /// <summary>Starts to read.</summary>
    public void Begin()
    {
        loop.Add(fd, PollEvents.Readable, OnReady);
        Touch();
    }

    /// <summary>Runs the command <c>prompt</c>.</summary>
    public void SetPrompt(string[] words)
    {
        _prompt = _prompt.After(words);
        _closing |= !_prompt.StaysOpen;
    }

    /// <summary>
    /// Streams the ring's messages to the client, starting at message <paramref name="number"/>, until the client sends
    /// anything or disconnects.
    /// </summary>
    public void Follow(LogRing ring, long number)
    {
        _followed = ring;
        _next = number;
        ring.Written += OnWritten;
    }

    /// <summary>Holds back the response to the current command, and all later commands.</summary>
    /// <param name="step">The time between two calls of <paramref name="result"/>, in ms.</param>
    /// <param name="result">Returns the response, or null if it is not ready yet.</param>
    internal void Suspend(int step, Func<CliReply?> result) => _wait = loop.Schedule(step, () =>
    {
        if (result() is not { } reply)
        {
            Suspend(step, result);
            return;
        }

        _wait = null;
        Abandon = null;
        Work(Format(reply, new StringBuilder()));
    });

    /// <summary>Stops the work of the waiting command, if the client leaves first.</summary>
    internal Action? Abandon { get; set; }

    private void OnWritten() => loop.Post(SendRingMessages);

    private void SendRingMessages()
    {
        if (_closed || _writing || _followed is null)
        {
            return;
        }

        string text = _followed.Dump(ref _next);
        if (text.Length > 0)
        {
            _output.Write(ByteText.Bytes(text));
            Write();
        }
    }

    /// <summary>Closes at once.</summary>
    public void Close()
    {
        if (_closed)
        {
            return;
        }

        _closed = true;
        _idle?.Cancel();
        _wait?.Cancel();
        _nextSlice?.Cancel();
        Abandon?.Invoke();
        if (_followed is not null)
        {
            _followed.Written -= OnWritten;
        }

        loop.Remove(fd); // This does nothing while the session waits for the shards.
        plane.Cli.Closed(this);
        Stream.Dispose();
    }

    private void Touch()
    {
        _idle?.Cancel();
        _idle = _followed is null && _wait is null ? loop.Schedule(Timeout, Close) : null;
    }

    /// <summary>Whether the session has no prompt and has run all the input that it received.</summary>
    private bool IsServed
    {
        get
        {
            bool isWaiting = _followed is not null || _wait is not null;
            bool hasPendingInput = _payloadOf is not null || _input.Count > 0;
            return _anyLine && !_prompt.StaysOpen && !isWaiting && !hasPendingInput;
        }
    }

    private void OnReady(PollEvents events)
    {
        if (_writing)
        {
            Write();
            return;
        }

        // While a command waits, only a hang-up is reported.
        if (_followed is not null || _wait is not null)
        {
            Close();
            return;
        }

        Read(last: false);
    }

    /// <param name="last">Whether to close the session if no input has arrived.</param>
    private void Read(bool last)
    {
        if ((!Stream.Receive(_input) && last) || Stream.HasFailed)
        {
            Close();
            return;
        }

        _inputEnded = Stream.HasEnded;
        Touch();
        if (CliParser.OnlyEditsListOrWeight(CollectionsMarshal.AsSpan(_input)))
        {
            Work(new StringBuilder());
            return;
        }

        // Wait for one iteration of each shard's event loop, so that the counters which the next command reads include
        // all traffic that clients have already seen.
        loop.Remove(fd);
        plane.AfterTurn(() =>
        {
            if (!_closed)
            {
                loop.Add(fd, PollEvents.Readable, OnReady);
                Work(new StringBuilder());
            }
        });
    }

    /// <summary>Answers all complete lines; at the end of input the rest counts as one.</summary>
    private void Work(StringBuilder reply)
    {
        while (!_closing && _wait is null && _listing is null)
        {
            if (_commands.TryDequeue(out string[]? words))
            {
                Run(words, reply);
                continue;
            }

            Payload = null;
            int at = _input.IndexOf((byte)'\n');
            if ((at < 0 ? _input.Count : at) + _payload.Length > MaxCommand)
            {
                Refuse(TooBig, reply);
                break;
            }

            if (at < 0 && !(_inputEnded && _input.Count > 0))
            {
                break;
            }

            int length = at < 0 ? _input.Count : at;
            string line = ByteText.Of(CollectionsMarshal.AsSpan(_input)[..length]).TrimEnd('\r');
            _input.RemoveRange(0, at < 0 ? length : length + 1);
            if (line.StartsWith(LevelPrefix, StringComparison.Ordinal))
            {
                bool toOperator = line.EndsWith("operator", StringComparison.Ordinal) && Level > CliLevel.User;
                Level = toOperator ? CliLevel.Operator : CliLevel.User;
                continue;
            }

            if (_payloadOf is null && line.StartsWith(QuietPrefix, StringComparison.Ordinal))
            {
                _ = CliCommands.Run(new CliContext(plane, this), CliParser.Split(line[QuietPrefix.Length..])[0]);
                continue;
            }

            if (_payloadOf is null && CliParser.Payload(line) is { } announced)
            {
                (_payloadOf, _payloadEnd) = announced;
                continue;
            }

            if (_payloadOf is not null)
            {
                if (line != _payloadEnd)
                {
                    _payload.Append(line).Append('\n');
                    continue;
                }

                line = _payloadOf;
                Payload = _payload.ToString();
                _payloadOf = null;
                _payload.Clear();
                if (_payloadEnd.Length > 0 && _input is [(byte)'\n', ..])
                {
                    _input.RemoveAt(0);
                }
            }

            _anyLine = true;
            if (line.Length > 0)
            {
                _commandLines++;
            }

            if (line == MasterChannel.GetTickets)
            {
                if (Exposed && plane.State.Config.Tickets is { } tickets)
                {
                    _ = Stream.Send(ByteText.Bytes(Convert.ToBase64String(tickets.Export())));
                }

                Close();
                return;
            }

            if (line == Trials.SampledRequest.Command && IsFromClusterSocket)
            {
                long now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
                reply.Append(plane.State.RecentRequests?.Export(EventLoop.Now, now) ?? Trials.SampledRequest.Off);
                continue;
            }

            if (line == MasterChannel.GetFailedServers && Exposed)
            {
                reply.Append(Convert.ToBase64String(new Replication.FailedServers(plane).Describe()));
                continue;
            }

            if (line == "_getsocks")
            {
                if (Exposed)
                {
                    _ = MasterChannel.SendSockets(fd, plane.DataPlane?.Listening ?? []);
                }

                Close();
                return;
            }

            foreach (string[] command in CliParser.Split(line))
            {
                _commands.Enqueue(command);
            }
        }

        if (_inputEnded && _payloadOf is not null && !_closing)
        {
            string end = _payloadEnd.Length > 0 ? $"the line '{_payloadEnd}'" : "an empty line";
            Refuse($"The payload has no end: expected {end}. Its command was not run.\n", reply);
        }

        _closing |= _listing is null && ((_inputEnded && _wait is null) || (IsServed && _commandLines <= 1));
        plane.Flush();
        Listing.Copy(reply, _output);
        Touch();

        // A script that puts a server in maintenance and then stops it relies on the other node knowing.
        if (plane.Cli.Replica?.Confirm(OnConfirmed) == true)
        {
            _isHeld = true;
            loop.Remove(fd);
        }

        Write();
    }

    private void Refuse(string why, StringBuilder reply)
    {
        _closing = true;
        reply.Append(why).Append('\n');
    }

    private void OnConfirmed()
    {
        if (!_closed && _isHeld)
        {
            _isHeld = false;
            loop.Add(fd, _writing ? PollEvents.Writable : PollEvents.Readable, OnReady);
            Write();
        }
    }

    private void Run(string[] words, StringBuilder response)
    {
        if (words is ["quit"])
        {
            _closing = true;
            return;
        }

        var reply = CliCommands.Run(new CliContext(plane, this), words);
        _listing = reply.Listing;
        if (_listing is not null)
        {
            ContinueListing(response);
        }
        else if (_wait is null)
        {
            Format(reply, response);
        }
    }

    private void NextSlice()
    {
        _nextSlice = null;
        var rest = new StringBuilder();
        ContinueListing(rest);
        Work(rest);
    }

    /// <param name="response">The text that comes before the slice. It gets what comes after it.</param>
    private void ContinueListing(StringBuilder response)
    {
        Listing.Copy(response, _output);
        response.Clear();
        if (!_listing!.WriteSlice(_output))
        {
            _listing = null;
            Format(CliReply.Done, response);
        }
    }

    private StringBuilder Format(CliReply reply, StringBuilder response)
    {
        if (reply.Text.Length > 0 && reply.Severity is { } s && SeverityOutput != "none")
        {
            response.Append(
                SeverityOutput == "number" ? FormattableString.Invariant($"[{s}]: ") : $"[{SeverityName(s)}]: ");
        }

        return response.Append(reply.Text).Append('\n').Append(_prompt.IsShown ? "> " : "");
    }

    private static string SeverityName(int s) => s switch
    {
        0 => "emerg",
        1 => "alert",
        2 => "crit",
        3 => "err",
        4 => "warning",
        5 => "notice",
        6 => "info",
        _ => "debug",
    };

    private void Write()
    {
        if (_isHeld)
        {
            return;
        }

        while (_sent < _output.WrittenCount)
        {
            int n = Stream.Send(_output.WrittenSpan[_sent..]);
            if (n == -ControlSocket.EAgain)
            {
                _writing = true;
                loop.Modify(fd, PollEvents.Writable);
                return;
            }

            // A client may leave without reading. The commands that it has sent still run.
            _sent = n < 0 ? _output.WrittenCount : _sent + n;
            Touch();
        }

        _sent = 0;
        if (_listing is not null)
        {
            // A Unix socket counts as writable only while three quarters of it are free, so this waits for no event.
            _output.ResetWrittenCount();
            _writing = true;
            _nextSlice ??= loop.Schedule(0, NextSlice);
            return;
        }

        // A session may stay open for days, and must not keep the room of its longest response.
        _output = new();
        if (_closing)
        {
            Close();
            return;
        }

        if (IsServed)
        {
            _idle?.Cancel();
            _idle = loop.Schedule(BatchPause, () => Read(last: true));
        }

        loop.Modify(fd, _wait is null ? PollEvents.Readable : PollEvents.None);
        if (_writing)
        {
            _writing = false;
            SendRingMessages();
        }
    }
}
