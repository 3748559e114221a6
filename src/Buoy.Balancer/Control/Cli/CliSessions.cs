using System.Globalization;
using System.Net;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Balancer.Stats;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// The streams on the runtime API (management manual 9.3, <c>show sess</c>, <c>shutdown session</c>).
/// </summary>
internal static class CliSessions
{
    /// <summary>
    /// How long the control thread waits for the shards, ms: they answer within an iteration of their loop.
    /// </summary>
    private const int TimeoutMs = 1000;

    /// <summary>HAProxy lists the session that asks too.</summary>
    private const string OwnSession =
        "0x1: proto=unix_stream src=unix:1 fe=GLOBAL be=<NONE> srv=<none> ts=00 epoch=0 age=0s calls=1 rate=0 "
        + "cpu=0 lat=0 rq[f=0h,i=0,an=00h,rx=,wx=,ax=] rp[f=0h,i=0,an=00h,rx=,wx=,ax=] scf=[8,0h,fd=-1] "
        + "scb=[8,0h,fd=-1] exp= rc=0 c_exp=\n";

    /// <summary><c>show sess [ID | all]</c> prints one line per stream or, with an argument, all details.</summary>
    public static CliReply Show(CliContext c, string[] words)
    {
        string which = words.Length > 2 ? words[2] : "";
        long? id = null;
        if (which.Length > 0 && which != "all" && char.IsAsciiDigit(which[0]))
        {
            id = IdOf(which);
        }

        var filters = new List<Predicate<SessionInfo>>();
        if (ReadFilters(c, words, filters) is { } error)
        {
            return CliReply.Error(error);
        }

        var sessions = Ask(c).Where(x => filters.TrueForAll(passes => passes(x)));
        if (id is null && which != "all")
        {
            string tail = filters.Count > 0 ? "" : OwnSession;
            return CliReply.Of(Listing.Of("", sessions, (text, one) => Line(text, c, one), tail));
        }

        sessions = sessions.Where(x => id is null || x.Id == id);
        if (id is not null && !sessions.Any())
        {
            return CliReply.Error("Session not found.");
        }

        return CliReply.Of(Listing.Of("", sessions, (text, one) => Detail(text, c, one)));
    }

    /// <summary>
    /// Parses the filters and returns an error message, or null if they are valid. Scripts shut down the listed
    /// sessions, so an invalid filter must list nothing.
    /// </summary>
    private static string? ReadFilters(CliContext c, string[] words, List<Predicate<SessionInfo>> filters)
    {
        var config = c.Plane.State.Config;
        for (int i = 2; i < words.Length; i++)
        {
            string kind = words[i];
            bool takesValue = kind is "older" or "frontend" or "backend" or "server";
            string value = "";
            if (takesValue)
            {
                i++;
                value = i < words.Length ? words[i] : "";
            }

            switch (kind)
            {
                case "older" when value.Length > 0
                    && Units.Time(value, out int ms, out _, 1000) == Units.TimeError.None:
                    filters.Add(x => x.Age >= ms);
                    break;
                case "older":
                    return "Give the age from which sessions are shown, such as 30 or 5m.";
                case "frontend" when config.FindProxy(ProxySide.Frontend, value) is { } frontend:
                    filters.Add(x => x.Frontend == frontend.Index);
                    break;
                case "backend" when config.FindProxy(ProxySide.Backend, value) is { } backend:
                    filters.Add(x => x.Backend == backend.Index);
                    break;
                case "server" when c.Plane.Servers.FirstOrDefault(s => s.FullName == value) is { } server:
                    filters.Add(x => x.Server == server.Config.Index);
                    break;
                case "frontend" or "backend" or "server":
                    return $"No such {kind}.";
                case "susp":
                    filters.Add(static _ => false);
                    break;
            }
        }

        return null;
    }

    /// <summary>shutdown session ID.</summary>
    public static CliReply Shutdown(CliContext c, string[] words)
    {
        if (words.Length < 3)
        {
            return CliReply.Error(HaproxyTexts.SessionExpected);
        }

        using var answered = new ManualResetEventSlim();
        bool there = false;
        c.Plane.DataPlane?.ShutdownSession(IdOf(words[2]), found =>
        {
            there = found;
            answered.Set();
        });
        if (answered.Wait(TimeoutMs) && there)
        {
            return CliReply.Done;
        }

        return CliReply.Error(HaproxyTexts.NoSuchSession);
    }

    private static IReadOnlyList<SessionInfo> Ask(CliContext c)
    {
        // Not disposed: an answer may still come after the wait was given up.
        var answered = new ManualResetEventSlim();
        IReadOnlyList<SessionInfo> found = [];
        c.Plane.DataPlane?.Sessions(all =>
        {
            found = all;
            answered.Set();
        });
        return answered.Wait(TimeoutMs) ? [.. found.OrderByDescending(x => x.Age)] : [];
    }

    private static long IdOf(string text)
    {
        if (!long.TryParse(
            text.StartsWith("0x", StringComparison.Ordinal) ? text.AsSpan(2) : text, NumberStyles.HexNumber,
            CultureInfo.InvariantCulture, out long id))
        {
            return 0;
        }

        return id;
    }

    private static string Protocol(IPEndPoint? e)
    {
        if (e is null)
        {
            return "unix_stream";
        }

        if (e.AddressFamily == System.Net.Sockets.AddressFamily.InterNetworkV6)
        {
            return "tcpv6";
        }

        return "tcpv4";
    }

    private static string Address(IPEndPoint? e)
    {
        if (e is null)
        {
            return "unix:1";
        }

        return string.Create(CultureInfo.InvariantCulture, $"{e.Address}:{e.Port}");
    }

    private static string Seconds(long ms) => ms < 0 ? "" : FormattableString.Invariant($"{ms / 1000}s");

    private static void Line(StringBuilder s, CliContext c, in SessionInfo x)
    {
        var config = c.Plane.State.Config;
        s.Append(CultureInfo.InvariantCulture,
            $"0x{x.Id:x}: proto={Protocol(x.Source)} src={Address(x.Source)} fe={config.Proxies[x.Frontend].Name} ");
        s.Append(CultureInfo.InvariantCulture,
            $"be={(x.Backend < 0 ? "<NONE>" : config.Proxies[x.Backend].Name)} srv={ServerName(c, x)} ");
        s.Append(CultureInfo.InvariantCulture,
            $"ts=00 epoch=0 age={Seconds(x.Age)} calls=0 rate=0 cpu=0 lat=0 ");
        s.Append(CultureInfo.InvariantCulture, $"rq[f=0h,i=0,an=00h,rx={Seconds(x.Expires)},wx=,ax=] ");
        s.Append(CultureInfo.InvariantCulture, $"rp[f=0h,i=0,an=00h,rx={Seconds(x.Expires)},wx=,ax=] ");
        s.Append(CultureInfo.InvariantCulture, $"scf=[8,0h,fd={x.Fd}] ");
        s.Append(CultureInfo.InvariantCulture,
            $"scb=[{(x.ServerFd < 0 ? 0 : 8)},1h,fd={x.ServerFd}] exp={Seconds(x.Expires)} rc={x.Retries} c_exp=\n");
    }

    private static string ServerName(CliContext c, in SessionInfo x) =>
        x.Server < 0 ? "<none>" : c.Plane.State.Config.Servers[x.Server].Name;

    private static void Detail(StringBuilder s, CliContext c, in SessionInfo x)
    {
        var config = c.Plane.State.Config;
        var frontend = config.Proxies[x.Frontend];
        var bind = config.Binds[x.Bind];
        var begun = Linux.LocalTime.Now.AddMilliseconds(-x.Age);
        s.Append(CultureInfo.InvariantCulture,
            $"0x{x.Id:x}: [{begun:dd/MMM/yyyy:HH:mm:ss.ffffff}] id={x.Id & 0xffffff} ");
        s.Append(CultureInfo.InvariantCulture, $"proto={Protocol(x.Source)} source={Address(x.Source)}\n");
        s.Append(CultureInfo.InvariantCulture,
            $"  flags=0x0, conn_retries={x.Retries}, conn_exp=<NEVER> conn_et=0x000 ");
        s.Append(CultureInfo.InvariantCulture, $"srv_conn={(x.Server < 0 ? "(nil)" : $"0x{x.Server + 1:x}")}, ");
        s.Append(CultureInfo.InvariantCulture,
            $"pend_pos={(x.State == "Queued" ? "0x1" : "(nil)")} waiting=0 epoch=0\n");
        s.Append(CultureInfo.InvariantCulture,
            $"  frontend={frontend.Name} (id={frontend.Id} mode={Mode(frontend)}), ");
        s.Append(CultureInfo.InvariantCulture, $"listener={bind.Name ?? "?"} (id={bind.Id}) addr={Address(x.Local)}\n");
        if (x.Backend < 0)
        {
            s.Append("  backend=<NONE> (id=-1 mode=-)\n");
        }
        else
        {
            var backend = config.Proxies[x.Backend];
            s.Append(CultureInfo.InvariantCulture, $"  backend={backend.Name} (id={backend.Id} mode={Mode(backend)})");
            s.Append(x.ServerLocal is null ? "\n" : $" addr={Address(x.ServerLocal)}\n");
        }

        if (x.Server < 0)
        {
            s.Append("  server=<NONE> (id=-1)\n");
        }
        else
        {
            s.Append(FormattableString.Invariant(
                $"  server={ServerName(c, x)} (id={config.Servers[x.Server].Id}) addr={ServerAddress(c, x.Server)}\n"));
        }

        s.Append(CultureInfo.InvariantCulture, $"  task=0x{x.Id:x} (state=0x00 nice=0 calls=0 rate=0 ");
        s.Append(CultureInfo.InvariantCulture, $"exp={(x.Expires < 0 ? "<NEVER>" : Seconds(x.Expires))} tmask=0x");
        s.Append(CultureInfo.InvariantCulture, $"{1L << (int)((x.Id >> 48) - 1):x} age={Seconds(x.Age)})\n");
        s.Append(CultureInfo.InvariantCulture, $"  scf=0x{x.Id:x} flags=0x00000000 state={x.State} fd={x.Fd} ");
        s.Append(CultureInfo.InvariantCulture, $"idle={Seconds(x.Idle.Client)}\n");
        if (x.ServerFd >= 0)
        {
            s.Append(CultureInfo.InvariantCulture,
                $"  scb=0x{x.Id:x} flags=0x00000000 state={x.State} fd={x.ServerFd} ");
            s.Append(CultureInfo.InvariantCulture, $"idle={Seconds(x.Idle.Server)}\n");
        }

        s.Append(CultureInfo.InvariantCulture, $"  req=0x{x.Id:x} (f=0x0 an=0x0 pipe=0 tofwd=-1 total={x.BytesIn})\n");
        s.Append(CultureInfo.InvariantCulture, $"  res=0x{x.Id:x} (f=0x0 an=0x0 pipe=0 tofwd=-1 total={x.BytesOut})\n");
    }

    private static string Mode(ProxyConfig p) => p.Mode == ProxyMode.Http ? "http" : "tcp";

    private static string ServerAddress(CliContext c, int server) =>
        Stats.StatCollector.EndPoint(c.Plane.ServerAt(server)) ?? "<none>";
}
