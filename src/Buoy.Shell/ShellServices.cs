using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;
using Buoy.Shell.Agents;
using Buoy.Shell.Cluster;

namespace Buoy.Shell;

/// <summary>The entry point of a tool. The arguments exclude the program's name. Returns the exit status.</summary>
public delegate int ToolMain(string[] args, TextReader input, TextWriter output, TextWriter error);

/// <summary>
/// The external services that the shell and the tools need. The main program supplies those from other projects.
/// </summary>
public sealed class ShellServices
{
    /// <summary>Runs crm_simulate; the program sets it to the scheduler's.</summary>
    public ToolMain? Simulate { get; init; }

    /// <summary>
    /// Enrols the cluster at a witness. The arguments are the host, the one-time code, the cluster's name and its key.
    /// Returns the error message, or null on success. The main program sets this.
    /// </summary>
    public Func<string, string, string, byte[], string?> EnrolAtWitness { get; init; } =
        static (_, _, _, _) => "this program cannot reach a witness";

    /// <summary>
    /// Reserves a Kubernetes Lease for the cluster. Throws FormatException or IOException on failure. The main program
    /// sets this.
    /// </summary>
    public Func<Cluster.LeaseOptions, Cluster.LeaseAccess> ReserveLease { get; init; } =
        static _ => throw new IOException("this program cannot reach a witness");

    /// <summary>
    /// Runs <c>buoy init</c> or <c>buoy join</c> with arguments and returns the exit status. The main program sets
    /// this.
    /// </summary>
    public Func<string, string[], int> SetUp { get; init; } = static (_, _) => 1;

    /// <summary>
    /// Given a corosync.conf's text and path, returns why the daemon would reject it, or null. The main program sets
    /// this.
    /// </summary>
    public Func<string, string, string?> CheckCorosyncConf { get; init; } = static (_, _) => null;

    /// <summary>The path of SBD's settings file, from which Buoy's service reads its watchdog device.</summary>
    public string SbdFile { get; init; } = File.Exists("/etc/sysconfig/sbd") ? "/etc/sysconfig/sbd"
        : "/etc/default/sbd";

    /// <summary>Reads the cluster's state from a CIB.</summary>
    public Func<CibDocument, DateTimeOffset, IStatusView> Status { get; init; } =
        (cib, now) => new StatusView(cib, now);

    /// <summary>The agents of this machine.</summary>
    public InstalledAgents Agents { get; init; } = new();

    /// <summary>Returns the current time.</summary>
    public Func<DateTimeOffset> Now { get; init; } = () => DateTimeOffset.Now;

    /// <summary>Returns an environment variable, or null if it is unset or empty.</summary>
    public Func<string, string?> Variable { get; init; } =
        name => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    /// <summary>
    /// A CIB file to work on instead of the cluster. The default is the shadow CIB named by CIB_shadow, or else
    /// CIB_file.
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

    /// <summary>The name of the active shadow CIB (crm_shadow(8)), or null if there is none.</summary>
    public string? Shadow => Variable("CIB_shadow");

    /// <summary>The file of a shadow copy.</summary>
    public string ShadowFile(string name) => Path.Combine(
        Variable("CIB_shadow_dir") ?? "/var/lib/pacemaker/cib", "shadow." + name);

    /// <summary>
    /// Returns the path of the CIB from which a shadow CIB was created. A commit uses it to keep what others have
    /// changed since.
    /// </summary>
    internal string ShadowOrigin(string name) =>
        Path.Combine(Path.GetDirectoryName(ShadowFile(name))!, $".shadow.{name}.origin");

    /// <summary>What the tools print for --version.</summary>
    internal const string VersionText = "Pacemaker 2.1.5 (Buoy)\n";

    /// <summary>The control socket; default <see cref="ControlPaths.Socket"/>.</summary>
    public string? ControlSocket { get; init; }

    /// <inheritdoc cref="ControlConnection.InProcess"/>
    public DaemonCall? InProcess { get; init; }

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
    public Func<int> Width { get; init; } = () =>
    {
        int width = Console.WindowWidth;
        return width > 0 ? width : 80;
    };

    /// <summary>A new connection to the daemon of this node.</summary>
    public ControlConnection Connect() => new(ControlSocket) { InProcess = InProcess };

    /// <summary>
    /// Returns a line, including its newline, that says why this node's daemon does not respond and what to do. Returns
    /// an empty string if the daemon responds or a CIB file is in use.
    /// </summary>
    public string Absence()
    {
        if (CibFile is null && InProcess is null && ControlClient.Absence(ControlSocket) is { } why)
        {
            return why + "\n";
        }

        return "";
    }

    /// <summary>Returns the CIB file if one is set, and otherwise the live cluster.</summary>
    public ICibSource Source(ControlConnection connection)
    {
        if (CibFile is { } f)
        {
            return new FileCibSource(f);
        }

        return new LiveCibSource(connection);
    }
}

/// <summary>Prints messages as crmsh does: errors to standard error, warnings and notes to standard output.</summary>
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
