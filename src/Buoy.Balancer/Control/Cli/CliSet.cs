using System.Globalization;
using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Resolvers;
using Buoy.Balancer.State;
using Buoy.Linux;

namespace Buoy.Balancer.Control.Cli;

/// <summary>The commands that change something (management manual 9.3).</summary>
internal static class CliSet
{
    private const string Usage =
        "usage: set server <backend>/<server> addr | agent | agent-addr | agent-port | agent-send | " +
            "check-addr | check-port | fqdn | health | ssl | state | weight";

    private const int Warning = 4;

    /// <summary>set server BACKEND/SERVER …</summary>
    public static CliReply Server(CliContext c, string[] words)
    {
        if (!FindServer(c, At(words, 2), out var s, out var error))
        {
            return error;
        }

        long now = EventLoop.Now;
        string value = At(words, 4);
        switch (At(words, 3))
        {
            case "state":
                return State(c, s, value, now);
            case "weight":
                return Weight(c, s, value, now);
            case "health":
                return ForceHealth(c, s, value, now);
            case "addr":
                return Address(c, s, words, now);
            case "fqdn":
                return Name(c, s, value);
            case "check-port":
                return CheckPort(s, value);
            case "check-addr":
                return CheckAddress(s, words);
            case "agent" or "agent-addr" or "agent-port" or "agent-send":
                return CliAgent.Set(c, s, words);
            case "ssl" when s.Config.Dynamic:
                return CliReply.Error("TLS cannot be switched on a server that was added at run time");
            case "ssl" when s.Config.Tls.Exit is not null && value is "on" or "off":
                // Health checks are not affected, because they have their own TLS settings.
                var line = c.Plane.State.Config.Servers[s.Config.Index];
                line = line with { Tls = line.Tls with { IsOn = value == "on" } };

                // It may be the first use of TLS in this process, which the shards must be ready for.
                c.Plane.DataPlane?.ServerAdded(line);
                c.Plane.State.Config.Servers.Put(s.Config.Index, line);
                c.Plane.State.Servers.RetireConnections(s.Config.Index);
                return CliReply.Note("server ssl setting updated.");
            case "ssl":
                return CliReply.Error(
                    "This server has no TLS settings to switch on. Put 'ssl' on its 'default-server' line");
            default:
                return CliReply.Error(Usage);
        }
    }

    /// <summary><c>enable server</c> takes a server out of maintenance. A drain state stays.</summary>
    public static CliReply EnableServer(CliContext c, string[] words)
    {
        if (!FindServer(c, At(words, 2), out var s, out var error))
        {
            return error;
        }

        c.Plane.Operations.Ready(s, EventLoop.Now);
        return CliReply.Done;
    }

    public static CliReply Health(CliContext c, string[] words, bool enabled)
    {
        if (!FindServer(c, At(words, 2), out var s, out var error))
        {
            return error;
        }

        if (enabled && !s.Config.Check)
        {
            return CliReply.Error("This server has no 'check', so there is no health check to enable.");
        }

        s.CheckEnabled = enabled && s.Config.Check;
        return CliReply.Done;
    }

    public static CliReply GetWeight(CliContext c, string[] words)
    {
        if (FindServer(c, At(words, 2), out var s, out var error))
        {
            return new CliReply(FormattableString.Invariant($"{s.UserWeight} (initial {s.Config.Weight})\n"));
        }

        return error;
    }

    public static CliReply MaxConnServer(CliContext c, string[] words)
    {
        if (!FindServer(c, At(words, 3), out var s, out var error))
        {
            return error;
        }

        string value = At(words, 4);
        if (value.Length == 0)
        {
            return CliReply.Error("Require <maxconn>.");
        }

        if (!int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int n))
        {
            return new CliReply("maxconn must begin with a digit", 3);
        }

        s.MaxConn = n;
        c.Plane.Operations.Publish(s, EventLoop.Now);
        return CliReply.Done;
    }

    public static CliReply MaxConnFrontend(CliContext c, string[] words)
    {
        if (!FindFrontend(c, At(words, 3), out var p, out var error))
        {
            return error;
        }

        if (At(words, 4).Length == 0)
        {
            return CliReply.Error("Integer value expected.");
        }

        int n = Language.Units.Atoi(words[4]);
        if (n < 0)
        {
            return CliReply.Error("Value out of range.");
        }

        p.MaxConn = n;
        c.Plane.DataPlane?.SetMaxConn(p.Config.Index, n);
        return CliReply.Done;
    }

    public static CliReply MaxConnGlobal(CliContext c, string[] words)
    {
        if (At(words, 3).Length == 0)
        {
            return CliReply.Error("Expects an integer value.");
        }

        int n = Language.Units.Atoi(words[3]);
        if (n < 0 || n > c.Plane.Options.MaxConn)
        {
            return CliReply.Error("Value out of range.");
        }

        c.Plane.MaxConn = n == 0 ? c.Plane.Options.MaxConn : n;
        c.Plane.DataPlane?.SetMaxConn(-1, c.Plane.MaxConn);
        return CliReply.Done;
    }

    public static CliReply Timeout(CliContext c, string[] words)
    {
        if (At(words, 2) != "cli")
        {
            return CliReply.Error("'set timeout' only supports 'cli'.");
        }

        if (At(words, 3).Length == 0)
        {
            return CliReply.Error("Expects an integer value.");
        }

        if (Delay(At(words, 3)) is not { } ms)
        {
            return CliReply.Error("Invalid timeout value.");
        }

        c.Session.Timeout = ms;
        return CliReply.Done;
    }

    public static CliReply SeverityOutput(CliContext c, string[] words)
    {
        if (At(words, 2) is not ("none" or "number" or "string"))
        {
            return CliReply.Error("'set severity-output' expects none, number or string");
        }

        c.Session.SeverityOutput = words[2];
        return CliReply.Done;
    }

    /// <summary>
    /// <c>clear counters</c> resets the maximum values. With <c>all</c> (admin level only) it resets everything except
    /// the gauges of what is currently open.
    /// </summary>
    public static CliReply ClearCounters(CliContext c, string[] words)
    {
        bool all = At(words, 2) == "all";
        if (all && c.Session.Level < CliLevel.Admin)
        {
            return CliReply.Error("Permission denied");
        }

        var k = c.Plane.State.Counters;
        Counter[] maxima =
        [
            Counter.SessionsMax, Counter.QueueMax, Counter.QueueTimeMax, Counter.ConnectTimeMax,
                Counter.ResponseTimeMax, Counter.TotalTimeMax,
        ];
        Counter[] gauges =
            [Counter.SessionsCurrent, Counter.QueueCurrent, Counter.IdleConnections, Counter.LastSession,
                Counter.Http3ConnectionsOpen,
                Counter.Count];
        Counter[] chosen = all ? [.. Enum.GetValues<Counter>().Except(gauges)] : maxima;
        var entities = c.Plane.Proxies.SelectMany(p => (int[])[k.Frontend(p.Config.Index), k.Backend(p.Config.Index)])
            .Concat(c.Plane.Servers.Select(s => k.Server(s.Config.Index)))
            .Concat(c.Plane.State.Config.Binds.Select(b => k.Bind(b.Index)));
        foreach (int e in entities)
        {
            foreach (var counter in chosen)
            {
                k.Clear(e, counter);
            }
        }

        foreach (var p in c.Plane.Proxies)
        {
            p.BackendSessionsMax = 0;
            p.FrontendSessionsMax = 0;
            p.FrontendRate.ClearMax();
            p.ConnectionRate.ClearMax();
            p.RequestRate.ClearMax();
            p.BackendRate.ClearMax();
            if (all)
            {
                p.Downs = 0;
            }
        }

        foreach (var s in c.Plane.Servers)
        {
            s.SessionsMax = 0;
            s.Rate.ClearMax();
            if (all)
            {
                s.Health.ClearCounters();
            }
        }

        c.Plane.Info.ClearMax();
        return CliReply.Done;
    }

    public static CliReply DisableFrontend(CliContext c, string[] words) => Pause(c, words, true);

    public static CliReply EnableFrontend(CliContext c, string[] words) => Pause(c, words, false);

    public static CliReply ShutdownFrontend(CliContext c, string[] words)
    {
        if (!FindFrontend(c, At(words, 2), out var p, out var error))
        {
            return error;
        }

        if (p.Stopped)
        {
            return CliReply.Error("Frontend was already shut down.");
        }

        c.Plane.DataPlane?.SetFrontend(p.Config.Index, false);
        c.Plane.StopProxy(p);
        return CliReply.Done;
    }

    public static CliReply ShutdownSessions(CliContext c, string[] words)
    {
        if (!FindServer(c, At(words, 3), out var s, out var error))
        {
            return error;
        }

        c.Plane.DataPlane?.ShutdownSessions(s.Config.Index, asked: true);
        return CliReply.Done;
    }

    private static CliReply Pause(CliContext c, string[] words, bool pause)
    {
        if (!FindFrontend(c, At(words, 2), out var p, out var error))
        {
            return error;
        }

        if (p.Stopped)
        {
            return CliReply.Error(HaproxyTexts.FrontendShutDown(pause ? "disable" : "enable"));
        }

        if (p.Paused == pause)
        {
            return CliReply.Error($"All sockets are already {(pause ? "disabled" : "enabled")}.");
        }

        p.Paused = pause;
        c.Plane.DataPlane?.SetFrontend(p.Config.Index, !pause);
        c.Plane.Report(p.Config.Index, Warning, $"{(pause ? "Paused" : "Resumed")} frontend {p.Config.Name}.");
        return CliReply.Done;
    }

    private static CliReply State(CliContext c, ServerRuntime s, string value, long now)
    {
        switch (value)
        {
            case "ready":
                c.Plane.Operations.Ready(s, now);
                return CliReply.Done;
            case "drain":
                c.Plane.Operations.Drain(s, now);
                return CliReply.Done;
            case "maint":
                c.Plane.Operations.Maintain(s, now);
                return CliReply.Done;
            default:
                return CliReply.Error(HaproxyTexts.AdminStateExpected);
        }
    }

    private static CliReply ForceHealth(CliContext c, ServerRuntime s, string value, long now)
    {
        if (s.Tracked is not null)
        {
            return CliReply.Error(HaproxyTexts.HealthIsTracked);
        }

        OperationalState? wanted = value switch
        {
            "up" => OperationalState.Running,
            "stopping" => OperationalState.Stopping,
            "down" => OperationalState.Stopped,
            _ => null,
        };
        if (wanted is not { } w)
        {
            return CliReply.Error(HaproxyTexts.HealthExpected);
        }

        c.Plane.Operations.Force(s, w, now);
        return CliReply.Done;
    }

    /// <summary>
    /// Sets the weight. <c>N</c> is an absolute weight from 0 to 256, and <c>N%</c> is relative to the initial weight.
    /// </summary>
    private static CliReply Weight(CliContext c, ServerRuntime s, string value, long now)
    {
        if (value.Length == 0)
        {
            return CliReply.Error("Require <weight> or <weight%>.");
        }

        long n = Language.Units.Atol(value, out string rest);
        bool relative = rest == "%";
        if (rest.Length > 0 && !relative)
        {
            // These are HAProxy's exact messages, which have no trailing newline.
            return new CliReply(rest == value ? "The weight must begin with a digit"
                : "Trailing garbage in weight string", 3);
        }

        if (relative ? n < 0 : n is < 0 or > 256)
        {
            return CliReply.Error(
                relative ? "Relative weight must be positive."
                    : "A weight without % must be from 0 to 256.");
        }

        int weight = (int)Math.Min(256, relative ? s.Config.Weight * n / 100 : n);
        var proxy = s.Backend.Config;
        if (!proxy.Balance.IsDynamic(proxy.HashType) && weight != 0 && weight != s.Config.Weight)
        {
            return CliReply.Error("The backend's algorithm is static, so the weight can only become 0% or 100%.");
        }

        s.UserWeight = weight;
        c.Plane.Operations.Publish(s, now);
        c.Plane.Operations.UpdateBackend(s, now);
        return CliReply.Done;
    }

    private static CliReply Address(CliContext c, ServerRuntime s, string[] words, long now)
    {
        const string By = " by 'stats socket command'";
        string value = At(words, 4);
        if (value.Length == 0)
        {
            return CliReply.Error("'addr' expects an IP address, and then perhaps 'port' and a number.");
        }

        if (!IPAddress.TryParse(value, out var address))
        {
            return CliReply.Error($"Invalid addr '{value}'" + By);
        }

        bool sameAddress = address.Equals(s.Address);
        string text = sameAddress
            ? HaproxyTexts.SameAddress
            : $"IP changed from '{s.Address?.ToString() ?? "(none)"}' to '{address}'";
        int port = s.Port;
        if (At(words, 5) == "port")
        {
            string p = At(words, 6);
            long number = Language.Units.Atol(p, out string rest);
            if (rest == p)
            {
                return CliReply.Note($"{text}, but the port '{p}' is not a number" + By);
            }

            // Like HAProxy, silently ignore any text after the digits and any bits above the lowest 16.
            port = (int)(number & ushort.MaxValue);

            if (port == s.Port)
            {
                text += HaproxyTexts.SamePort;
            }
            else
            {
                text += FormattableString.Invariant($", port changed from '{s.Port}' to '{port}'");
            }
        }

        if (!sameAddress || port != s.Port)
        {
            s.Address = address;
            s.Port = port;
            c.Plane.Operations.Publish(s, now);
        }

        return CliReply.Note(text + By);
    }

    private static CliReply Name(CliContext c, ServerRuntime s, string value)
    {
        if (value.Length == 0)
        {
            return CliReply.Error("set server <b>/<s> fqdn requires a FQDN.");
        }

        if (!DnsMessage.IsName(value))
        {
            return CliReply.Error($"invalid fqdn '{value}' by 'stats socket command'");
        }

        string? old = s.Fqdn;
        if (s.Resolution is null || !c.Plane.Resolved.Join(s, value))
        {
            return CliReply.Error("This server has no 'resolvers', so it cannot get another name.");
        }

        if (old == value)
        {
            return CliReply.Note("no need to change the name, which is the same");
        }

        return CliReply.Note(
            $"{s.FullName} changed its FQDN from {old ?? "(null)"} to {value} by 'stats socket command'");
    }

    private static CliReply CheckPort(ServerRuntime s, string value)
    {
        if (!s.Config.Check)
        {
            return new CliReply("this server has no 'check'", 3);
        }

        if (value.Length == 0)
        {
            return CliReply.Error("set server <b>/<s> check-port requires a port.");
        }

        if (!int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int port))
        {
            return new CliReply("the port must be a whole number", 3);
        }

        if (port > 65535)
        {
            return new CliReply("provided port is invalid", 3);
        }

        s.CheckPort = port;
        return CliReply.Done;
    }

    private static CliReply CheckAddress(ServerRuntime s, string[] words)
    {
        if (!s.Config.Check)
        {
            return new CliReply("this server has no 'check'", 3);
        }

        if (At(words, 4).Length == 0)
        {
            return CliReply.Error("'check-addr' expects an IP address, and then perhaps a port.");
        }

        if (!IPAddress.TryParse(At(words, 4), out var address))
        {
            return new CliReply($"invalid addr '{At(words, 4)}'", 3);
        }

        if (At(words, 5) == "port")
        {
            var port = CheckPort(s, At(words, 6));
            if (port.Severity is not null)
            {
                return port;
            }
        }

        s.CheckAddress = address;
        return CliReply.Done;
    }

    internal static bool FindServer(CliContext c, string name, out ServerRuntime server, out CliReply error)
    {
        server = null!;
        int slash = name.IndexOf('/');
        if (slash < 0)
        {
            error = CliReply.Error("Require 'backend/server'.");
            return false;
        }

        if (c.Plane.FindProxyOrId(ProxySide.Backend, name[..slash]) is not { } backend)
        {
            error = CliReply.Error("No such backend.");
            return false;
        }

        string wanted = name[(slash + 1)..];
        var found = backend.Servers.FirstOrDefault(s => s.Config.Name == wanted);
        if (found is null && int.TryParse(wanted, NumberStyles.None, CultureInfo.InvariantCulture, out int id))
        {
            found = backend.Servers.FirstOrDefault(s => s.Config.Id == id);
        }

        error = found is null ? CliReply.Error("No such server.") : CliReply.Done;
        server = found!;
        return found is not null;
    }

    private static bool FindFrontend(CliContext c, string name, out ProxyRuntime proxy, out CliReply error)
    {
        proxy = null!;
        if (name.Length == 0)
        {
            error = CliReply.Error("A frontend name is expected.");
            return false;
        }

        var found = c.Plane.FindProxy(ProxySide.Frontend, name);
        error = found is null ? CliReply.Error("No such frontend.") : CliReply.Done;
        proxy = found!;
        return found is not null;
    }

    /// <summary>
    /// Parses a time in HAProxy's units (seconds by default) into ms. Returns null if the text is not a valid time, or
    /// is zero.
    /// </summary>
    private static int? Delay(string text)
    {
        int digits = text.TakeWhile(char.IsAsciiDigit).Count();
        if (digits == 0
                || !long.TryParse(text.AsSpan(0, digits), NumberStyles.None, CultureInfo.InvariantCulture, out long n))
        {
            return null;
        }

        long? ms = text[digits..] switch
        {
            "" or "s" => n * 1000,
            "ms" => n,
            "us" => n / 1000,
            "m" => n * 60_000,
            "h" => n * 3_600_000,
            "d" => n * 86_400_000,
            _ => null,
        };
        return ms is > 0 and <= int.MaxValue ? (int)ms : null;
    }

    private static string At(string[] words, int i) => i < words.Length ? words[i] : "";
}
