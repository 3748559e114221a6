using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;
using Buoy.Shell.Agents;
using Buoy.Shell.Cluster;
using Buoy.Shell.Status;

namespace Buoy.Shell;

/// <summary>A tool's entry: arguments (without the program's name), input, output, errors → exit status.</summary>
public delegate int ToolMain(string[] args, TextReader input, TextWriter output, TextWriter error);

/// <summary>What the shell and the tools need from outside. The program fills in what other rooms provide.</summary>
public sealed class ShellServices
{
    /// <summary>Runs crm_simulate; the program sets it to the scheduler's.</summary>
    public ToolMain? Simulate { get; init; }

    /// <summary>
    /// Makes a cluster known to a witness: host, one-time code, the cluster's name, its key. Null, or why it failed.
    /// The program sets it.
    /// </summary>
    public Func<string, string, string, byte[], string?> EnrolAtWitness { get; init; } =
        static (_, _, _, _) => "this program cannot reach a witness";

    /// <summary>
    /// Makes a Lease of Kubernetes a cluster's; a FormatException or an IOException says why not. The program sets it.
    /// </summary>
    public Func<Cluster.LeaseOptions, Cluster.LeaseAccess> ReserveLease { get; init; } =
        static _ => throw new IOException("this program cannot reach a witness");

    /// <summary>
    /// Runs <c>buoy init</c> or <c>buoy join</c> with arguments, for its exit status. The program sets it.
    /// </summary>
    public Func<string, string[], int> SetUp { get; init; } = static (_, _) => 1;

    /// <summary>Why the daemon would refuse a corosync.conf (text, path), or null. The program sets it.</summary>
    public Func<string, string, string?> CheckCorosyncConf { get; init; } = static (_, _) => null;

    /// <summary>Where the service finds its watchdog.</summary>
    public string SbdFile { get; init; } = File.Exists("/etc/sysconfig/sbd") ? "/etc/sysconfig/sbd"
        : "/etc/default/sbd";

    /// <summary>Reads the cluster's state from a CIB.</summary>
    public Func<CibDocument, DateTimeOffset, IStatusView> Status { get; init; } =
        (cib, now) => new StatusView(cib, now);

    /// <summary>The agents of this machine.</summary>
    public InstalledAgents Agents { get; init; } = new();

    /// <summary>The time.</summary>
    public Func<DateTimeOffset> Now { get; init; } = () => DateTimeOffset.Now;

    /// <summary>A variable of the environment, null where it is not set or empty.</summary>
    public Func<string, string?> Variable { get; init; } =
        name => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    /// <summary>
    /// A CIB file to work on instead of the cluster; default the shadow copy that CIB_shadow names, or CIB_file.
    /// </summary>
    public string? CibFile
    {
        get
        {
            if (_isFileSet)
            {
                return field;
            }

            if (Shadow is { } name)
            {
                return ShadowFile(name);
            }

            return Variable("CIB_file");
        }

        init
        {
            field = value;
            _isFileSet = true;
        }
    }

    private readonly bool _isFileSet;

    /// <summary>The active shadow copy (crm_shadow(8)), null where none is.</summary>
    public string? Shadow => Variable("CIB_shadow");

    /// <summary>The file of a shadow copy.</summary>
    public string ShadowFile(string name) => Path.Combine(
        Variable("CIB_shadow_dir") ?? "/var/lib/pacemaker/cib", "shadow." + name);

    /// <summary>What a shadow copy began with, so that its commit leaves alone what others changed since.</summary>
    internal string ShadowOrigin(string name) =>
        Path.Combine(Path.GetDirectoryName(ShadowFile(name))!, $".shadow.{name}.origin");

    /// <summary>What the tools print for --version.</summary>
    internal const string VersionText = "Pacemaker 2.1.5 (Buoy)\n";

    /// <summary>The control socket; default <see cref="ControlPaths.Socket"/>.</summary>
    public string? ControlSocket { get; init; }

    /// <summary>Whether input is a terminal: then the shell prompts.</summary>
    public Func<bool> IsTerminal { get; init; } = () => !Console.IsInputRedirected;

    /// <summary>Whether the output is a terminal that shows colours.</summary>
    public Func<bool> HasColour { get; init; } = () => !Console.IsOutputRedirected
        && Environment.GetEnvironmentVariable("NO_COLOR") is null or ""
        && Environment.GetEnvironmentVariable("TERM") is not (null or "dumb");

    /// <summary>The next key of the terminal.</summary>
    public Func<ConsoleKeyInfo> ReadKey { get; init; } = () =>
    {
        Console.TreatControlCAsInput = true;
        return Console.ReadKey(intercept: true);
    };

    /// <summary>Columns of the terminal.</summary>
    public Func<int> Width { get; init; } = () => Console.WindowWidth is > 0 and var w ? w : 80;

    /// <summary>A new connection to the daemon of this node.</summary>
    public ControlConnection Connect() => new(ControlSocket);

    /// <summary>Why the daemon of this node does not answer and what to do, a line with its end; empty where a file is
    /// worked on or a daemon answers.</summary>
    public string Absence()
    {
        if (CibFile is null && ControlClient.Absence(ControlSocket) is { } why)
        {
            return why + "\n";
        }

        return "";
    }

    /// <summary>The file, or the running cluster.</summary>
    public ICibSource Source(ControlConnection connection)
    {
        if (CibFile is { } f)
        {
            return new FileCibSource(f);
        }

        return new LiveCibSource(connection);
    }
}

/// <summary>Messages in crmsh's manner: errors on the error output, warnings and notes on the output.</summary>
public sealed class Messages(TextWriter output, TextWriter error)
{
    public TextWriter Output { get; } = output;

    public TextWriter ErrorOutput { get; } = error;

    /// <summary>Whether the first word is coloured.</summary>
    public bool Colour { get; set; }

    public void Error(string text) => ErrorOutput.Write($"{Label("ERROR", 31)}: {text}\n");

    public void Warning(string text) => Output.Write($"{Label("WARNING", 33)}: {text}\n");

    public void Info(string text) => Output.Write($"{Label("INFO", 32)}: {text}\n");

    private string Label(string word, int colour) => Colour ? $"\x1b[{colour}m{word}\x1b[0m" : word;
}
