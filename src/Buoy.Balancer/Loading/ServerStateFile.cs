using System.Globalization;
using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Loading;

/// <summary>The file from which a backend's server states are loaded (<c>load-server-state-from-file</c>).</summary>
public enum StateSource
{
    None,
    Global,
    Local,
}

/// <summary>
/// Reads server state files. Malformed lines are skipped, because a damaged file must not prevent a start.
/// </summary>
internal static class ServerStateFile
{
    /// <summary>The number of columns in version 1 of the file format.</summary>
    private const int Columns = 25;

    /// <summary>The number of columns in the oldest files of version 1.</summary>
    private const int MinColumns = 19;

    private const string Missing = "No such file or directory";

    /// <summary>
    /// Reads the state files that the configuration names. Returns the states by backend name and server name.
    /// </summary>
    public static Dictionary<(string, string), SavedServer> Load(
        LoadingContext context, List<ProxyBuilder> proxies, GlobalConfig global)
    {
        var saved = new Dictionary<(string, string), SavedServer>();
        Dictionary<(string, string), SavedServer>? common = null;
        string directory = global.Kept.TryGetValue("server-state-base", out string? b) ? b : "";
        if (global.ServerStateFile is { } file)
        {
            string path = Path.Combine(directory, file);
            common = [];
            string? problem = Read(path, common);
            if (problem is not null)
            {
                Warn(context, problem, $"config : no server gets its state back, because the file '{path}' cannot be "
                    + $"read: {problem}");
            }
        }

        foreach (var proxy in proxies.Where(p => p.HasBackend && !p.Settings.Disabled))
        {
            switch (proxy.Settings.StateSource)
            {
                case StateSource.Global when global.ServerStateFile is null:
                    context.Add(Severity.Warning,
                        $"config : backend '{proxy.Name}' is to load the state of its servers, but the global section "
                        + "names no 'server-state-file'.");
                    break;
                case StateSource.Global:
                    Take(common!, proxy.Name, saved);
                    break;
                case StateSource.Local:
                    string path = Path.Combine(directory, proxy.Settings.StateFileName ?? proxy.Name);
                    var own = new Dictionary<(string, string), SavedServer>();
                    if (Read(path, own) is { } problem && proxy.Servers.Count > 0)
                    {
                        Warn(context, problem,
                            $"config : Proxy '{proxy.Name}': its servers do not get their state back, because the file "
                            + $"'{path}' cannot be read: {problem}.");
                    }

                    Take(own, proxy.Name, saved);
                    break;
            }
        }

        return saved;
    }

    /// <summary>
    /// Returns the saved states with the ports and addresses of the servers' lines. A state file does not say whether
    /// its values came from a command or from an earlier line, and in a cluster it must not undo a commit.
    /// </summary>
    public static Dictionary<(string, string), SavedServer> YieldToLines(BalancerConfig config)
    {
        var saved = config.SavedServers.ToDictionary();
        foreach (var line in config.Servers.Where(static s => !s.Host.StartsWith('_')))
        {
            var key = (config.Proxies[line.Proxy].Name, line.Name);
            if (saved.TryGetValue(key, out var state))
            {
                saved[key] = YieldTo(line, state);
            }
        }

        return saved;
    }

    /// <summary>
    /// Parses one line of a state file. Returns null if it does not describe a server or is malformed.
    /// </summary>
    public static SavedServer? Parse(string line)
    {
        string[] c = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (c.Length is < MinColumns or > Columns || c[0][0] == '#')
        {
            return null;
        }

        int At(int i) => i < c.Length ? Units.Atoi(c[i]) : 0;
        IPAddress? AddressAt(int i)
        {
            if (i < c.Length && IPAddress.TryParse(c[i], out var a))
            {
                return a;
            }

            return null;
        }

        foreach (int i in (int[])[0, 2, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 18])
        {
            if (!long.TryParse(c[i], NumberStyles.None, CultureInfo.InvariantCulture, out long n) || n > int.MaxValue)
            {
                return null;
            }
        }

        bool sound = At(5) <= 3 && At(7) <= 256 && At(8) <= 256 && At(18) <= 65535 && At(11) <= 4;
        if (!sound)
        {
            return null;
        }

        return new SavedServer
        {
            Backend = c[1], Name = c[3], Address = AddressAt(4), State = At(5), Admin = At(6), UserWeight = At(7),
            InitialWeight = At(8), Age = At(9), CheckStatus = At(10), CheckResult = At(11), CheckHealth = At(12),
            CheckState = At(13), AgentState = At(14), Fqdn = c[17] == "-" ? null : c[17], Port = At(18),
            Service = c.ElementAtOrDefault(19), CheckPort = At(21),
            CheckAddress = AddressAt(22), AgentAddress = AddressAt(23), AgentPort = At(24),
        };
    }

    private static SavedServer YieldTo(ServerConfig line, SavedServer saved)
    {
        bool hasSameHost = line.IsName
            ? line.Host.Equals(saved.Fqdn, StringComparison.OrdinalIgnoreCase) : Equals(line.Address, saved.Address);
        bool hasSameCheck = saved.CheckPort == (line.CheckPort ?? 0) && Equals(saved.CheckAddress, line.CheckAddress);
        bool isSameTarget = hasSameHost && hasSameCheck && saved.Port == line.Port;
        var kept = saved with
        {
            Port = line.Port, CheckPort = 0, CheckAddress = null, AgentPort = 0, AgentAddress = null,
            Address = hasSameHost ? saved.Address : null,
        };
        bool isInMaintenance = ((AdminFlags)saved.Admin).HasFlag(AdminFlags.ForcedMaintenance);
        if (isSameTarget || !line.Check || isInMaintenance)
        {
            return kept;
        }

        // The checks that failed were those of another address or port.
        return kept with
        {
            State = (int)OperationalState.Running, CheckHealth = line.Rise,
            CheckStatus = (int)CheckStatus.Initializing, CheckResult = (int)CheckResult.Unknown,
        };
    }

    /// <summary>
    /// Adds a warning. It is only advisory for a missing file, because the first start has no file yet and must pass
    /// <c>zero-warning</c>.
    /// </summary>
    private static void Warn(LoadingContext context, string problem, string text) =>
        context.Diagnostics.Add(new Diagnostic(Severity.Warning, text) { Advisory = problem == Missing });

    private static string? Read(string path, Dictionary<(string, string), SavedServer> into)
    {
        string[] lines;
        try
        {
            lines = InputFile.ReadLines(path);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return Missing;
        }
        catch (UnauthorizedAccessException)
        {
            return "Permission denied";
        }
        catch (IOException e)
        {
            return e.Message;
        }

        if (lines.Length == 0 || lines[0].Trim() != "1")
        {
            return null;
        }

        var savedAt = File.GetLastWriteTimeUtc(path);
        foreach (string line in lines.Skip(1))
        {
            if (Parse(line) is { } server)
            {
                into[(server.Backend, server.Name)] = server with { SavedAt = savedAt };
            }
        }

        return null;
    }

    private static void Take(
        Dictionary<(string, string), SavedServer> from, string backend, Dictionary<(string, string), SavedServer> to)
    {
        foreach (var s in from.Where(s => s.Key.Item1 == backend))
        {
            to[s.Key] = s.Value;
        }
    }
}
