using System.Globalization;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Host;

/// <summary>
/// HAProxy's command line (management manual, chapter 3). <see cref="Parse"/> returns null for an invalid one, and the
/// caller then shows the usage.
/// </summary>
internal sealed class CommandLine
{
    /// <summary>Options that stand for a line of the global section.</summary>
    private static readonly Dictionary<string, string> Equivalents = new(StringComparer.Ordinal)
    {
        ["-de"] = "noepoll", ["-dp"] = "nopoll", ["-dS"] = "nosplice", ["-dR"] = "noreuseport",
        ["-dV"] = "ssl-server-verify none", ["-dI"] = "insecure-fork-wanted", ["-dF"] = "tune.disable-fast-forward",
        ["-dZ"] = "tune.disable-zero-copy-forwarding",
    };

    /// <inheritdoc cref="Equivalents"/>
    public List<string> GlobalLines { get; } = [];
    public bool OnlyIpv4 { get; private set; }
    public List<string> Files { get; } = [];
    public List<int> OldPids { get; } = [];
    public bool OldPidsTerminate { get; private set; }
    public bool Check { get; private set; }
    public bool Daemon { get; private set; }
    public bool Foreground { get; private set; }
    public bool Quiet { get; private set; }
    public bool Verbose { get; private set; }
    public bool Version { get; private set; }
    public bool BuildOptions { get; private set; }
    public bool MasterWorker { get; private set; }
    public bool Notify { get; private set; }
    public bool WarningsFail { get; private set; }
    public bool IgnoreUnresolved { get; private set; }
    public bool Diagnosing { get; private set; }
    public string? PidFile { get; private set; }
    public string? Directory { get; private set; }
    public string? Condition { get; private set; }

    /// <summary><c>-S</c>: the master CLI's address and options, as on a bind line but separated by commas.</summary>
    public string? MasterSocket { get; private set; }

    /// <summary>A stats socket to fetch listening sockets from.</summary>
    public string? TransferFrom { get; private set; }
    public string? LocalPeer { get; private set; }
    public int? MaxConn { get; private set; }
    public int? ProxyMaxConn { get; private set; }

    /// <summary>A known HAProxy option that was given but is not supported, or null.</summary>
    public string? Refused { get; private set; }

    /// <summary>Warnings about options that HAProxy acts on and Buoy does not.</summary>
    public List<Diagnostic> Ignored { get; } = [];

    public static CommandLine? Parse(IReadOnlyList<string> args)
    {
        var line = new CommandLine();
        for (int i = 0; i < args.Count; i++)
        {
            if (args[i] == "--")
            {
                line.Files.AddRange(args.Skip(i + 1));
                break;
            }

            if (!line.Option(args, ref i))
            {
                return null;
            }
        }

        if (line.Files.Count > 0 || line.Version || line.Condition is not null || line.Refused is not null)
        {
            return line;
        }

        return null;
    }

    private bool Option(IReadOnlyList<string> args, ref int i)
    {
        // -dM, -dK and -dC have their argument attached, which is cut off here.
        string o = args[i] is ['-', 'd', 'M' or 'K' or 'C', ..] ? args[i][..3] : args[i];
        if (Equivalents.TryGetValue(o, out string? line))
        {
            GlobalLines.Add(line);
            return true;
        }

        if (IgnoredKeywords.CommandLine.TryGetValue(o, out string? instead))
        {
            Ignored.Add(new Diagnostic(Severity.Warning, $"option '{o}' is ignored: {instead}.") { Advisory = true });
        }

        switch (o)
        {
            case "-v":
                Version = true;
                return true;
            case "-vv":
                Version = true;
                BuildOptions = true;
                return true;
            case "-c":
                Check = true;
                return true;
            case "-d" or "-db":
                Foreground = true;
                return true;
            case "-D":
                Daemon = true;
                return true;
            case "-q":
                Quiet = true;
                return true;
            case "-V":
                Verbose = true;
                return true;
            case "-W" or "-Ws":
                Notify |= o == "-Ws";
                MasterWorker = true;
                return true;
            case "-dW":
                WarningsFail = true;
                return true;
            case "-dr":
                IgnoreUnresolved = true;
                return true;
            case "-dD":
                Diagnosing = true;
                return true;
            case "-dG" or "-dL" or "-dM":
                return true;
            case "-dK" or "-dC" or "-dc" or "-dt":
                Refused = o;
                i = args.Count;
                return true;
            case "-4":
                OnlyIpv4 = true;
                return true;
            case "-sf" or "-st":
                OldPidsTerminate = o == "-st";
                while (i + 1 < args.Count
                    && int.TryParse(args[i + 1], CultureInfo.InvariantCulture, out int pid) && pid > 0)
                {
                    OldPids.Add(pid);
                    i++;
                }

                return true;
        }

        return i + 1 < args.Count && WithValue(o, args[++i]);
    }

    private bool WithValue(string o, string value)
    {
        switch (o)
        {
            case "-f":
                Files.Add(value);
                return true;
            case "-p":
                PidFile = value;
                return true;
            case "-C":
                Directory = value;
                return true;
            case "-L":
                LocalPeer = value;
                return true;
            case "-m":
                return int.TryParse(value, CultureInfo.InvariantCulture, out _);
            case "-n" or "-N":
                bool good = int.TryParse(value, CultureInfo.InvariantCulture, out int count);
                if (o == "-n")
                {
                    MaxConn = count;
                }
                else
                {
                    ProxyMaxConn = count;
                }

                return good;
            case "-cc":
                Condition = value;
                return true;
            case "-S":
                MasterSocket = value;
                return true;
            case "-x":
                TransferFrom = value;
                return true;
            default:
                return false;
        }
    }
}
