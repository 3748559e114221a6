using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Scheduler.Model;
using Buoy.Shell.Cluster;
using Buoy.Shell.Help;
using Buoy.Shell.Language;
using Buoy.Shell.Levels;
using Buoy.Shell.Terminal;

namespace Buoy.Shell;

/// <summary>The crm shell: levels of commands, from arguments, a file, a pipe or a terminal.</summary>
public sealed class Crm : IDisposable
{
    private readonly ControlConnection _connection;
    private bool _isFailbackLate;
    private readonly Stack<Level> _levels = new();
    private readonly TextReader _input;
    private PromptingReader? _terminal;
    private bool _quit;

    private Crm(ShellServices services, TextReader input, TextWriter output, TextWriter error)
    {
        Services = services;
        _input = input;
        Messages = new Messages(output, error);
        _connection = services.Connect();
        Source = services.Source(_connection);
        Messages.Colour = services.HasColour();
        Editor = services.Variable("EDITOR") ?? "vi";
        _levels.Push(new RootLevel(this));
    }

    internal ShellServices Services { get; }

    internal Messages Messages { get; }

    internal ICibSource Source { get; private set; }

    /// <summary>The name of the shadow CIB in use, or null for the live cluster.</summary>
    internal string? Copy { get; private set; }

    /// <summary>Switches to a shadow CIB, or back to the live cluster if the name is null.</summary>
    internal void Use(string? copy)
    {
        Copy = copy;
        Source = copy is null ? Services.Source(_connection) : new FileCibSource(Services.ShadowFile(copy));
    }

    /// <summary>The status that simulations assume, or null to use the cluster's real status.</summary>
    internal Levels.SimulatedStatus? Supposed { get; set; }

    internal ControlConnection Connection => _connection;

    internal TextWriter Output => Messages.Output;

    internal TextReader Input => _input;

    /// <summary>Whether <c>-F</c> (<c>--force</c>) was given.</summary>
    internal bool Force { get; private set; }

    /// <summary>The command that starts the user's text editor.</summary>
    internal string Editor { get; set; } = "";

    /// <summary>Whether <c>--json</c> was given, which asks for machine-readable output.</summary>
    internal bool Json { get; private set; }

    /// <summary>Whether the whole command came as arguments, so that no further input is read.</summary>
    internal bool IsOneLine { get; private set; }

    /// <summary>Whether <c>-w</c> (<c>--wait</c>) is in effect.</summary>
    internal bool Wait { get; set; }

    internal Level Top => _levels.Peek();

    /// <summary>Runs the shell with the services of this machine.</summary>
    public static int Run(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        Run(args, input, output, error, new ShellServices());

    /// <summary>Runs the shell.</summary>
    /// <returns>0, or 1 when a command failed; 2 for an unknown option.</returns>
    public static int Run(string[] args, TextReader input, TextWriter output, TextWriter error, ShellServices services)
    {
        using var crm = new Crm(services, input, output, error);
        try
        {
            return crm.Main(args);
        }
        catch (CibException e)
        {
            crm.ReportError(e);
            return 1;
        }
        finally
        {
            output.Flush();
        }
    }

    /// <summary>
    /// Returns the completions for the text after <c>crm</c> on a command line. The last word may be incomplete.
    /// </summary>
    public static IReadOnlyList<Candidate> Complete(string text)
    {
        using var crm = new Crm(new ShellServices(), TextReader.Null, TextWriter.Null, TextWriter.Null);
        return new Completer(crm).After(text);
    }

    /// <inheritdoc/>
    public void Dispose() => _connection.Dispose();

    /// <summary>Prints an error from the cluster as crmsh does.</summary>
    internal void ReportError(CibException e)
    {
        if (e.Status == ControlStatus.NotConnected)
        {
            Messages.Error(PacemakerTexts.NoCib);
            Messages.ErrorOutput.Write(Services.Absence() + "\n");
        }
        else
        {
            foreach (string line in e.Message.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                Messages.Error(line);
            }
        }
    }

    /// <summary>If <c>-w</c> is in effect, waits until the cluster is idle. Returns false if the wait failed.</summary>
    internal bool WaitIfAsked()
    {
        if (!Wait || !Source.IsLive)
        {
            return true;
        }

        try
        {
            var warnings = ClusterWait.UntilSettled(_connection, 600, awaitsFailback: !_isFailbackLate);
            _isFailbackLate |= warnings.Count > 0;
            warnings.AddRange(ClusterWait.StoppedServices(_connection));
            warnings.ForEach(text => Messages.ErrorOutput.Write($"WARNING: {text}\n"));
            return true;
        }
        catch (CibException e)
        {
            ReportError(e);
            return false;
        }
    }

    internal void Enter(Level level)
    {
        level.Begin();
        _levels.Push(level);
    }

    internal void Quit() => _quit = true;

    /// <summary>Ends the current level and returns to its parent. Returns false if ending it failed.</summary>
    internal bool Up()
    {
        bool good = true;
        if (_levels.Count > 1)
        {
            good = _levels.Pop().End();
        }

        return good;
    }

    private int Main(string[] args)
    {
        int i = 0;
        string? file = null;
        for (; i < args.Length && args[i].StartsWith('-') && args[i].Length > 1; i++)
        {
            switch (args[i])
            {
                case "-F" or "--force":
                    Force = true;
                    break;
                case "-w" or "--wait":
                    Wait = true;
                    break;
                case "-f" or "--file" when i + 1 < args.Length:
                    file = args[++i];
                    break;
                case "-D" or "--display" or "-H" or "--history" or "-X" or "--profile" or "-c" or "--cib" when i
                    + 1 < args.Length:
                    if (args[i] is "-c" or "--cib")
                    {
                        Use(args[i + 1]);
                    }
                    else if (args[i] is "-D" or "--display")
                    {
                        Messages.Colour = args[i + 1] == "color-always"
                            || (Messages.Colour && !args[i + 1].Contains("plain", StringComparison.Ordinal));
                    }

                    i++;
                    break;
                case "--json":
                    Json = true;
                    break;
                case "-d" or "--debug" or "-R" or "--regression-tests":
                    break;
                case "-h" or "--help":
                    Output.Write(HelpTexts.Usage);
                    return 0;
                case "--version":
                    Output.Write("crm 4.4.1 (Buoy)\n");
                    return 0;
                default:
                    Messages.ErrorOutput.Write($"crm: error: unrecognized arguments: {args[i]}\n");
                    return 2;
            }
        }

        string[] words = args[i..];
        bool good = true;
        if (words.Length > 0)
        {
            IsOneLine = file is null;
            good = Execute([.. words], null, oneShot: true);
        }

        if (file is null && words.Length > 0 && _levels.Count == 1)
        {
            return good && WaitIfAsked() ? 0 : 1;
        }

        if (file is null && words.Length > 0 && !IsLevelOnly(words))
        {
            good &= EndAll();
            return good && WaitIfAsked() ? 0 : 1;
        }

        if (!good)
        {
            return 1;
        }

        IsOneLine = false;
        good = Loop(file);
        return good && WaitIfAsked() ? 0 : 1;
    }

    /// <summary>Whether the arguments only chose a level, in which the input is to be read.</summary>
    private bool IsLevelOnly(string[] words) => _levels.Count == words.Length + 1;

    private bool Loop(string? file)
    {
        using StreamReader? reader = file is null or "-" ? null : OpenFile(file);
        if (file is not (null or "-") && reader is null)
        {
            return false;
        }

        TextReader text = reader ?? _input;
        bool interactive = reader is null && Services.IsTerminal();
        bool good = true;
        if (interactive)
        {
            new OptionsLevel(this).Load();
            _terminal = new PromptingReader(this);
            text = _terminal;
        }

        foreach ((int _, string line) in CrmTokenizer.Lines(text, Messages.Warning))
        {
            bool ok = Line(line);
            good &= ok || interactive;
            if (_quit)
            {
                break;
            }
        }

        return good & EndAll();
    }

    private StreamReader? OpenFile(string file)
    {
        try
        {
            return InputFile.Open(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Messages.Error($"could not open {file}: {e.Message}");
            return null;
        }
    }

    /// <summary>Prints names in as many columns as fit the terminal's width.</summary>
    internal void Columns(IEnumerable<string> names)
    {
        List<string> all = [.. names];
        int width = all.Count == 0 ? 1 : all.Max(n => n.Length) + 2;
        int columns = int.TryParse(Services.Variable("COLUMNS"), out int c) ? c : Services.Width();
        foreach (string[] row in all.Chunk(Math.Max(1, columns / width)))
        {
            Output.Write(string.Concat(row.Select(n => n.PadRight(width))).TrimEnd() + "\n");
        }
    }

    /// <summary>
    /// Asks the user a yes/no question. Returns null if the session is not interactive or <c>-F</c> was given.
    /// </summary>
    internal bool? Ask(string query) => Force ? null : _terminal?.Ask(query);

    /// <summary>Asks the user a yes/no question at the terminal, even if the command came as arguments.</summary>
    internal bool AskAtTerminal(string query) => (_terminal ?? new PromptingReader(this)).Ask(query);

    private bool EndAll()
    {
        bool good = true;
        while (_levels.Count > 1)
        {
            good &= Guard(Up);
        }

        return good;
    }

    private bool Line(string line)
    {
        try
        {
            if (Top is ConfigureLevel && line.StartsWith("xml ", StringComparison.Ordinal))
            {
                return Guard(() => ((ConfigureLevel)Top).Xml(line[4..].Trim()));
            }

            return Execute(CrmTokenizer.Split(line), line, oneShot: false);
        }
        catch (CrmSyntaxException e)
        {
            Messages.Error($"{Top.Name}.{Top.Name}: {e.Message}");
            return false;
        }
    }

    private bool Guard(Func<bool> what)
    {
        try
        {
            return what();
        }
        catch (CibException e)
        {
            ReportError(e);
            return false;
        }
    }

    /// <summary>
    /// Enters the levels that the words name and runs the command. Stays in a level only if no command follows its
    /// name.
    /// </summary>
    private bool Execute(List<string> words, string? line, bool oneShot)
    {
        int depth = _levels.Count;
        for (int i = 0; i < words.Count; i++)
        {
            string word = words[i];
            bool? done = General(word, words[(i + 1)..]);
            if (done is not null)
            {
                return done.Value;
            }

            string? name = Top.Match(word, Messages);
            if (name is null)
            {
                Messages.Error(_levels.Count == 1 ? $"{word}: No such command"
                    : $"{Top.Name}.{word}: No such command");
                if (Top.DidYouMean(word) is { } near)
                {
                    Messages.Info(near);
                }

                return Leave(depth, oneShot, false);
            }

            if (Level.General.Contains(name))
            {
                return General(name, words[(i + 1)..]) ?? false;
            }

            if (Top.IsLevel(name) && words[(i + 1)..] is ["help" or "--help" or "-h", .. var topic])
            {
                return Leave(depth, oneShot, HelpTexts.Show(Output, Messages, Top.MakeLevel(name), topic));
            }

            if (Top.IsLevel(name))
            {
                if (!Guard(() =>
                {
                    Enter(Top.MakeLevel(name));
                    return true;
                }))
                {
                    Messages.Error($"{name}: Missing requirements");
                    return Leave(depth, oneShot, false);
                }

                continue;
            }

            // The report command is a separate tool that handles --help itself.
            bool wantsHelp = words[(i + 1)..] is ["--help" or "-h"] && name != "report";
            bool ok = wantsHelp
                ? HelpTexts.Show(Output, Messages, Top, [name])
                : Guard(() => Top.Run(name, words[(i + 1)..]));
            return Leave(depth, oneShot, ok);
        }

        return true;
    }

    /// <summary>Leaves the levels that were entered only for one command.</summary>
    private bool Leave(int depth, bool oneShot, bool ok)
    {
        while (!oneShot && _levels.Count > depth)
        {
            ok &= Guard(Up);
        }

        return ok;
    }

    /// <summary>Runs a command that exists at every level. Returns null if the word is not such a command.</summary>
    private bool? General(string word, List<string> rest)
    {
        switch (word)
        {
            case "quit" or "exit" or "bye":
                Renamed(word, "quit");
                bool good = EndAll();
                Quit();
                return good;
            case "up" or "end" or "back" or "..":
                Renamed(word, word == ".." ? word : "up");
                return Guard(Up);
            case "cd":
                return Change(rest.Count == 0 ? ".." : rest[0]);
            case "ls":
                foreach (string name in Top.Commands.Concat(["cd", "help", "ls", "quit",
                    "up"]).Order(StringComparer.Ordinal))
                {
                    Output.Write(name + "\n");
                }

                return true;
            case "help" or "?":
                return HelpTexts.Show(Output, Messages, Top, rest);
            default:
                return null;
        }
    }

    private void Renamed(string word, string newer)
    {
        if (word != newer)
        {
            Messages.Warning($"'{word}' is an old name of '{newer}'");
            Messages.Info($"\"{word}\" is accepted as \"{newer}\"");
        }
    }

    private bool Change(string path)
    {
        foreach (string step in path.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            if (step == "..")
            {
                if (!Guard(Up))
                {
                    return false;
                }
            }
            else if (Top.Match(step, Messages) is { } name && Top.IsLevel(name))
            {
                Enter(Top.MakeLevel(name));
            }
            else
            {
                Messages.Error($"{step} not found in {Top.Name}");
                return false;
            }
        }

        return true;
    }

    /// <summary>Lines from a terminal, with editing, history and completion.</summary>
    private sealed class PromptingReader : TextReader
    {
        private readonly Crm _crm;
        private readonly LineEditor _editor;
        private bool _continued;

        public PromptingReader(Crm crm)
        {
            _crm = crm;
            string home = crm.Services.Variable("XDG_STATE_HOME")
                ?? Path.Combine(crm.Services.Variable("HOME") ?? "/root", ".local", "state");
            _editor = new LineEditor(crm.Services.ReadKey, crm.Output, crm.Services.Width,
                new LineHistory(Path.Combine(home, "buoy", "crm_history")), new Completer(crm).After);
        }

        /// <summary>Repeats a yes/no question until it is answered. End of input counts as no.</summary>
        public bool Ask(string query)
        {
            var editor = new LineEditor(_crm.Services.ReadKey, _crm.Output, _crm.Services.Width, new LineHistory(),
                static _ => []);
            while (true)
            {
                switch (editor.ReadLine($"{query} (y/n)? ")?.Trim().ToLowerInvariant())
                {
                    case "y" or "yes":
                        return true;
                    case "n" or "no" or null:
                        return false;
                }
            }
        }

        public override string? ReadLine()
        {
            string where = $"{_crm.Copy ?? (_crm.Source.IsLive ? "live" : "file")}/{HostName.Full}";
            string? line = _editor.ReadLine(_continued ? "   > " : $"crm({where}){_crm.Top.Prompt()}# ");
            _continued = line?.EndsWith('\\') ?? false;
            return line;
        }
    }
}
