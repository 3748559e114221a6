using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Host.Master;

/// <summary>
/// One connection to the master CLI. Commands without a prefix go to the master, <c>@1</c> addresses the current
/// worker, and <c>@!PID</c> any worker. A worker's response is relayed before the next command runs. A prefix without a
/// command applies to all following commands.
/// </summary>
internal sealed class MasterCliSession(EventLoop loop, MasterProcess master, MasterCli cli, int fd)
{
    private const int RelayBuffer = 16384;
    private readonly List<byte> _input = [];
    private readonly Queue<string> _commands = new();
    private readonly Queue<byte[]> _output = new();

    /// <summary>Settings of this session, as commands that a worker gets before each relayed one.</summary>
    private readonly Dictionary<string, string> _settings = [];
    private int _sent;
    private int _relay = -1;
    private Worker? _target;
    private PromptMode _prompt;
    private bool _end;
    private bool _closing;
    private bool _closed;
    private bool _any;
    private int _lineEnds;
    private EventLoop.LoopTimer? _pause;
    private ReadOnlyMemory<byte> _unrelayed;
    private bool _reloading;
    private PollEvents _wanted = PollEvents.Readable;

    /// <summary>The session's permission level, which can only be lowered.</summary>
    public CliLevel Level { get; private set; } = cli.Level;

    /// <summary>Starts to read.</summary>
    public void Begin() => loop.Add(fd, PollEvents.Readable, OnReady);

    /// <summary>Closes at once.</summary>
    public void Close()
    {
        if (_closed)
        {
            return;
        }

        _closed = true;
        _pause?.Cancel();
        EndRelay();
        loop.Remove(fd);
        ControlSocket.Close(fd);
        cli.Closed(this);
    }

    private void OnReady(PollEvents events)
    {
        if (_output.Count > 0)
        {
            Write();
            if (!_closed)
            {
                Work();
            }

            return;
        }

        Read(last: false);
    }

    /// <param name="last">If true, the session closes unless more input has arrived.</param>
    private void Read(bool last)
    {
        _pause?.Cancel();
        Span<byte> buffer = stackalloc byte[CliSession.ReadSize];
        int n = ControlSocket.Receive(fd, buffer);
        if (n == -ControlSocket.EAgain)
        {
            _end = last;
        }
        else if (n < 0)
        {
            // After an error, an incomplete line must not be run as a command.
            _end = true;
            _input.Clear();
        }
        else
        {
            _end = n == 0;
            _input.AddRange(buffer[..n]);
            _lineEnds += buffer[..n].Count((byte)'\n');
        }

        MasterInput.Take(_input, _end, _commands);
        if (_input.Count > CliSession.MaxCommand)
        {
            _closing = true;
            WriteText(CliSession.TooBig + "\n");
        }

        Work();
    }

    private void Work()
    {
        while (!_closed && !_closing && _relay < 0 && _output.Count == 0 && _commands.TryDequeue(out string? command))
        {
            _any = true;
            Run(command.Trim(' ', '\t'));
            if (_reloading)
            {
                return;
            }
        }

        if (_closed || _relay >= 0 || _output.Count > 0)
        {
            Watch();
            return;
        }

        bool served = _any && !_prompt.StaysOpen && _input.Count == 0;
        if (_closing || _end || (served && _lineEnds <= 1))
        {
            Close();
            return;
        }

        _pause = served ? loop.Schedule(CliSession.BatchPause, () => Read(last: true)) : null;
        Watch();
    }

    private void Run(string command)
    {
        var target = _target;
        if (TakeSetting(command.Split(' ', StringSplitOptions.RemoveEmptyEntries)))
        {
            return;
        }

        if (command.StartsWith('@'))
        {
            int space = command.IndexOf(' ');
            string prefix = space < 0 ? command : command[..space];
            bool wholeLine = prefix.StartsWith("@@", StringComparison.Ordinal);
            if (wholeLine && space < 0)
            {
                _closing = true;
                WriteText($"'{prefix}' without a command is not supported. Use '{prefix[1..]}'.\n");
                return;
            }

            if (!Find(wholeLine ? prefix[1..] : prefix, out target))
            {
                _closing = true;
                WriteText($"No process is known as '{prefix}'. 'show proc' lists them.\n");
                return;
            }

            command = space < 0 ? "" : command[space..].TrimStart();
            if (command.Length == 0)
            {
                _target = target;
                Prompt("");
                return;
            }
        }

        if (target is not null && command.Split(' ', 2)[0] is not ("prompt" or "quit"))
        {
            Relay(target, command);
            return;
        }

        string[] words = command.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        switch (words)
        {
            case ["quit", ..]:
                _closing = true;
                Prompt("");
                break;
            case ["prompt", ..]:
                _prompt = _prompt.After(words);
                Prompt("");
                break;
            case ["operator" or "user", ..]:
                Level = (CliLevel)Math.Min((int)Level, (int)(words[0] == "user" ? CliLevel.User : CliLevel.Operator));
                Prompt("");
                break;
            case ["reload" or "hard-reload", ..] when Level == CliLevel.Admin:
                _reloading = true;
                Watch();
                loop.Post(() => master.Reload(words[0] == "hard-reload", OnReloaded));
                break;
            default:
                Prompt(MasterCommands.Respond(master, Level, words) + "\n");
                break;
        }
    }

    /// <summary>Handles a command that changes a session setting. Returns false for any other command.</summary>
    private bool TakeSetting(string[] words)
    {
        switch (words)
        {
            case ["set", "severity-output", "none" or "number" or "string"]:
            case ["expert-mode" or "experimental-mode", "on" or "off"] when Level == CliLevel.Admin:
                _settings[words[0]] = string.Join(' ', words);
                Prompt("");
                return true;
            case ["set", "severity-output", ..]:
                Prompt("'set severity-output' expects none, number or string\n");
                return true;
            default:
                return false;
        }
    }

    /// <summary>As in HAProxy, the result of a reload is the session's last response.</summary>
    private void OnReloaded(bool success)
    {
        if (!_closed)
        {
            _reloading = false;
            _closing = true;
            WriteText($"Success={(success ? 1 : 0)}\n--\n{master.StartupLogs}\n");
            Work();
        }
    }

    /// <summary>
    /// Finds the worker that a prefix addresses, with null for the master. Returns false if there is no such process.
    /// </summary>
    private bool Find(string prefix, out Worker? target)
    {
        target = null;
        switch (prefix)
        {
            case "@" or "@master" or "@0":
                return true;
            case "@1":
                target = master.Workers.FirstOrDefault(w => !w.Former);
                break;
            default:
                if (prefix.StartsWith("@!", StringComparison.Ordinal) && int.TryParse(prefix.AsSpan(2), out int pid))
                {
                    target = master.Workers.FirstOrDefault(w => w.Pid == pid);
                }

                return target is not null || prefix == $"@!{Environment.ProcessId}";
        }

        return target is not null;
    }

    private void Relay(Worker target, string command)
    {
        _relay = SocketTransfer.Over(target.Channel);
        if (_relay < 0)
        {
            Prompt("That process does not accept a session.\n\n");
            return;
        }

        string lower = Level switch
        {
            CliLevel.Admin => "",
            CliLevel.Operator => $"{CliSession.LevelPrefix}operator\n",
            _ => $"{CliSession.LevelPrefix}user\n",
        };
        _ = ControlSocket.Adopt(_relay);
        string settings = string.Concat(_settings.Values.Select(static s => $"{CliSession.QuietPrefix}{s}\n"));
        string lines = command.EndsWith('\n') ? command : command + "\n";
        _unrelayed = ByteText.Bytes(lower + settings + lines);
        loop.Add(_relay, PollEvents.Writable, _ => OnRelay());
    }

    /// <summary>A large payload does not fit into the socket at once.</summary>
    private void SendToWorker()
    {
        int n = ControlSocket.Send(_relay, _unrelayed.Span);
        if (n >= 0)
        {
            _unrelayed = _unrelayed[n..];
        }
        else if (n != -ControlSocket.EAgain)
        {
            _unrelayed = default;
        }

        if (_unrelayed.IsEmpty)
        {
            ControlSocket.ShutdownWrite(_relay);
            loop.Modify(_relay, PollEvents.Readable);
        }
    }

    private void OnRelay()
    {
        if (!_unrelayed.IsEmpty)
        {
            SendToWorker();
            return;
        }

        byte[] buffer = new byte[RelayBuffer];
        int n = ControlSocket.Receive(_relay, buffer);
        if (n == -ControlSocket.EAgain)
        {
            return;
        }

        if (n > 0)
        {
            // Nothing more is read from the worker until this is sent, so a slow client delays only its own response.
            _output.Enqueue(buffer[..n]);
            loop.Modify(_relay, PollEvents.None);
            Write();
            return;
        }

        EndRelay();
        Prompt("");
        if (!_closed)
        {
            Work();
        }
    }

    private void EndRelay()
    {
        if (_relay >= 0)
        {
            loop.Remove(_relay);
            ControlSocket.Close(_relay);
            _relay = -1;
        }
    }

    private void Prompt(string text)
    {
        if (_prompt.IsShown)
        {
            text += _target is { } t ? $"{t.Pid}> " : "master> ";
        }

        WriteText(text);
    }

    private void WriteText(string text)
    {
        if (text.Length > 0)
        {
            _output.Enqueue(ByteText.Bytes(text));
            Write();
        }
    }

    private void Write()
    {
        while (_output.TryPeek(out byte[]? next))
        {
            int n = ControlSocket.Send(fd, next.AsSpan(_sent));
            if (n == -ControlSocket.EAgain)
            {
                Watch();
                return;
            }

            // A client may leave without reading. The commands that it has sent still run.
            _sent = n < 0 ? next.Length : _sent + n;
            if (_sent == next.Length)
            {
                _output.Dequeue();
                _sent = 0;
            }
        }

        Watch();
        if (_relay >= 0)
        {
            loop.Modify(_relay, PollEvents.Readable);
        }
    }

    /// <summary>
    /// Updates the polled events. Input is polled only when all received commands have run, because until then a
    /// hang-up would make the loop spin.
    /// </summary>
    private void Watch()
    {
        PollEvents events;
        if (_output.Count > 0)
        {
            events = PollEvents.Writable;
        }
        else if (_end || _reloading || _relay >= 0 || _commands.Count > 0)
        {
            events = PollEvents.None;
        }
        else
        {
            events = PollEvents.Readable;
        }

        if (!_closed && _wanted != events)
        {
            _wanted = events;
            loop.Remove(fd);
            if (events != PollEvents.None)
            {
                loop.Add(fd, events, OnReady);
            }
        }
    }
}
