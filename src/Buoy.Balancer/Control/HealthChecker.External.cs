using System.Globalization;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Control;

/// <summary>
/// Implements <c>option external-check</c> (configuration manual 4.2): a program whose exit status is the check's
/// result. The event loop learns of its exit through a pidfd. At the timeout it is killed with its whole process group.
/// </summary>
public sealed partial class HealthChecker
{
    /// <summary>Exit status of a program that could not be started.</summary>
    private const int NotStarted = 255;

    /// <summary>Returns a server's current number of connections, for HAPROXY_SERVER_CURCONN.</summary>
    public Func<ServerRuntime, long> Connections { get; init; } = static _ => 0;

    private void BeginExternal(ServerCheck c)
    {
        var s = c.Server;
        var rules = s.Backend.Config.CheckRules;
        string command = Find(rules.Command ?? "", rules.Path
            ?? (_config.Global.ChecksKeepEnvironment ? Environment.GetEnvironmentVariable("PATH") : null) ?? "");
        var bind = _config.Binds.FirstOrDefault(
            b => b.Proxy == s.Backend.Config.Index && (b.EndPoint ?? (object?)b.UnixPath) is not null);
        string proxyAddress = bind?.EndPoint?.Address.ToString() ?? bind?.UnixPath ?? "";
        string proxyPort = bind?.EndPoint is { } e ? e.Port.ToString(CultureInfo.InvariantCulture) : "";
        string address = s.Config.UnixPath ?? $"{s.Address}";
        string port = s.Config.UnixPath is null ? s.Port.ToString(CultureInfo.InvariantCulture) : "";
        string[] arguments =
        [
            proxyAddress.Length > 0 ? proxyAddress : "NOT_USED", proxyPort.Length > 0 ? proxyPort : "NOT_USED",
            address, port,
        ];
        string[] environment =
        [
            $"PATH={rules.Path}", $"HAPROXY_PROXY_NAME={s.Backend.Config.Name}",
            FormattableString.Invariant($"HAPROXY_PROXY_ID={s.Backend.Config.Id}"),
            $"HAPROXY_PROXY_ADDR={proxyAddress}",
            $"HAPROXY_PROXY_PORT={proxyPort}", $"HAPROXY_SERVER_NAME={s.Config.Name}",
            FormattableString.Invariant($"HAPROXY_SERVER_ID={s.Config.Id}"), $"HAPROXY_SERVER_ADDR={address}",
            $"HAPROXY_SERVER_PORT={port}", FormattableString.Invariant($"HAPROXY_SERVER_MAXCONN={s.MaxConn}"),
            FormattableString.Invariant($"HAPROXY_SERVER_CURCONN={Connections(s)}"),
            $"HAPROXY_SERVER_SSL={(s.Config.Tls.IsOn ? "1" : "0")}",
            $"HAPROXY_SERVER_PROTO={(s.Backend.Config.Mode == ProxyMode.Http ? "h1" : "tcp")}",
        ];
        if (_config.Global.ChecksKeepEnvironment)
        {
            environment = [.. environment.Where(static v => v != "PATH=")
                .UnionBy(ProcessEnvironment.Inherited(), static v => v.Split('=')[0])];
        }

        try
        {
            c.Process = SpawnedProcess.Start(command, arguments, environment, 1, 2);
        }
        catch (LinuxException)
        {
            End(c, new CheckReport(CheckStatus.ProcessError, NotStarted, ""));
            return;
        }

        _loop.Add(c.Process.Fd, PollEvents.Readable, _ =>
        {
            if (c.Process?.TryReap() is { } end)
            {
                EndExternal(c, end);
            }
        });
    }

    /// <summary>Called when the program has exited, or with null when it has timed out.</summary>
    private void EndExternal(ServerCheck c, ChildExit? end)
    {
        var report = end switch
        {
            null => new CheckReport(CheckStatus.ProcessTimeout, 0, ""),
            { Signalled: true } => new CheckReport(CheckStatus.ProcessError, -1, ""),
            { Code: 0 } => new CheckReport(CheckStatus.ProcessOk, 0, ""),
            { } failed => new CheckReport(CheckStatus.ProcessError, failed.Code, ""),
        };
        if (end is not null)
        {
            Forget(c);
        }

        End(c, report);
    }

    private void CloseProcess(ServerCheck c)
    {
        if (c.Process is not { } process)
        {
            return;
        }

        _ = process.SignalGroup(ProcessControl.SigKill);
        _loop.Remove(process.Fd);
        c.Process = null;

        // A killed process normally exits at once, but the loop must not block on it. If it has not, it is reaped
        // later.
        if (process.TryReap() is not null)
        {
            process.Dispose();
            return;
        }

        _loop.Add(process.Fd, PollEvents.Readable, _ =>
        {
            if (process.TryReap() is not null)
            {
                _loop.Remove(process.Fd);
                process.Dispose();
            }
        });
    }

    private void Forget(ServerCheck c)
    {
        _loop.Remove(c.Process!.Fd);
        c.Process.Dispose();
        c.Process = null;
    }

    /// <summary>
    /// Returns the program's file: the command itself if it contains a slash, otherwise the first match in the path.
    /// </summary>
    private static string Find(string command, string path)
    {
        if (command.Contains('/', StringComparison.Ordinal))
        {
            return command;
        }

        return path.Split(':').Select(p => System.IO.Path.Combine(p.Length == 0 ? "." : p, command))
            .FirstOrDefault(File.Exists) ?? command;
    }
}
