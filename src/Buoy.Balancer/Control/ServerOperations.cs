using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Control;

/// <summary>
/// Every change of a server goes through here: it steps the state machine, publishes the result to the shards and
/// writes the line that HAProxy would write. Control thread only.
/// </summary>
public sealed partial class ServerOperations(
    BalancerState state, IReadOnlyList<ServerRuntime> servers, Action<ServerNotice> log,
        Action<int> shutdownSessions, Action<int> changed)
{
    private const int Emergency = 0, Alert = 1, Notice = 5, Info = 6;

    /// <summary>The servers that were in their slow start when their slot was last filled.</summary>
    private readonly HashSet<ServerRuntime> _starting = [];

    /// <summary>Raised when a server whose name had no address has got one.</summary>
    internal event Action<ServerRuntime>? Resolved;

    /// <summary>Sets the state that holds before the first check, and fills all slots.</summary>
    public void Begin(long now) => Begin(now, s => Restore(s, now));

    private void Begin(long now, Action<ServerRuntime> adjust)
    {
        foreach (var s in servers)
        {
            var admin =
                s.Config.Disabled ? AdminFlags.ConfiguredMaintenance | AdminFlags.ForcedMaintenance : AdminFlags.None;
            if (s.Address is null && (s.Fqdn ?? s.Service) is not null)
            {
                admin |= AdminFlags.ResolutionMaintenance;
            }

            s.Health.Begin(now, admin);
            adjust(s);
        }

        foreach (var s in servers)
        {
            BeginTracking(s, now);
            Publish(s, now);
        }

        foreach (var p in servers.Select(s => s.Backend).Distinct())
        {
            p.HadServer = p.Active + p.Backups > 0;
        }
    }

    /// <summary>Called when a health check has finished.</summary>
    public void OnCheck(ServerRuntime s, CheckStatus status, int code, string info, long duration, long now)
    {
        if (s.Health.InMaintenance || !s.CheckEnabled)
        {
            return;
        }

        bool news = s.CheckStatus != status;
        s.CheckStatus = status;
        s.CheckResult = status.Result();
        s.CheckCode = code;
        s.CheckInfo = info;
        s.CheckDuration = duration;
        int before = s.Health.Health;
        bool stopping = IsStopping(s);
        var effect = s.Health.OnCheck(s.CheckResult, now);
        string reason = Reason(s);
        if (s.Backend.Config.LogHealthChecks && (news || before != s.Health.Health || effect != HealthEffect.None))
        {
            string how = s.CheckResult switch
            {
                CheckResult.Failed => "failed",
                CheckResult.ConditionallyPassed => "conditionally succeeded",
                _ => "succeeded",
            };
            string text = $"Health check for {Kind(s, false)}server {s.FullName} {how}{reason}, status: {Progress(s)}.";
            log(new(s.Backend.Config.Index, Notice, text) { MailLevel = Info });
            reason = "";
        }

        Apply(s, effect, reason, now, stopping);
    }

    /// <summary><c>set server … health</c>.</summary>
    public void Force(ServerRuntime s, OperationalState wanted, long now, string reason = ", changed from CLI")
    {
        bool stopping = IsStopping(s);
        Apply(s, s.Health.Force(wanted, now), reason, now, stopping);
    }

    /// <summary>
    /// Marks the servers of backends without any usable server as up until their next check, unless the active node
    /// found them down too.
    /// </summary>
    public void TrustAgain(long now)
    {
        foreach (var s in servers.GroupBy(static s => s.Backend).Where(static b => b.Key.Active + b.Key.Backups == 0)
            .SelectMany(static b => b).Where(static s => s is { CheckEnabled: true, Tracked: null }
                && !s.Health.InMaintenance && s.SharedState != OperationalState.Stopped).ToList())
        {
            Force(s, OperationalState.Running, now, ", not checked since this balancer serves");
            s.Health.Weaken(last: true);
        }
    }

    /// <summary>Advances a server's slowstart.</summary>
    public void OnTick(long now)
    {
        _starting.RemoveWhere(static s => s.Health.State != OperationalState.Starting);
        foreach (var s in _starting.OrderBy(static s => s.Config.Index).ToList())
        {
            if (s.Health.State == OperationalState.Starting)
            {
                Apply(s, s.Health.OnTick(now), "", now);
                Publish(s, now);
            }
        }
    }

    /// <summary>Puts a server into forced maintenance.</summary>
    public void Maintain(ServerRuntime s, long now)
    {
        bool stopping = IsStopping(s);
        s.Health.ClearAdmin(AdminFlags.ForcedDrain, now);
        EnterMaintenance(s, AdminFlags.ForcedMaintenance, "", stopping, now);
        StopDrainOfTrackers(s, now, log: false);
    }

    /// <summary>Puts a server into forced drain, and ends its forced maintenance.</summary>
    public void Drain(ServerRuntime s, long now)
    {
        bool drained = s.Health.Draining, maintained = s.Health.InMaintenance;
        s.Health.SetAdmin(AdminFlags.ForcedDrain, now);
        var effect = s.Health.ClearAdmin(AdminFlags.ForcedMaintenance, now);
        Publish(s, now);
        LeaveMaintenanceOfTrackers(s, now);
        if (effect == HealthEffect.WentUp)
        {
            LogAndMail(s, Notice, $"{Server(s)} is UP/DRAIN (leaving forced maintenance).");
            LogAndMail(s, Notice, $"{Server(s)} remains in forced drain mode.");
        }
        else if (!drained && !maintained)
        {
            LogAndMail(s, Notice,
                $"{Server(s)} enters drain state.{(s.Health.State == OperationalState.Stopped ? Left(s) : Online(s))}");
        }

        UpdateBackend(s, now);
        DrainTrackers(s, now);
    }

    /// <summary>Ends a server's forced maintenance and forced drain.</summary>
    public void Ready(ServerRuntime s, long now)
    {
        bool drained = s.Health.Draining;
        s.Health.ClearAdmin(AdminFlags.ForcedDrain, now);
        bool left =
            LeaveMaintenance(
                s, AdminFlags.ForcedMaintenance, "leaving forced maintenance", now);
        if (drained && !left)
        {
            Publish(s, now);
            string up = s.Health.State == OperationalState.Stopped ? "DOWN" : "UP";
            LogAndMail(s, Notice, $"{Server(s)} is {up} (leaving forced drain).");
            UpdateBackend(s, now);
        }

        StopDrainOfTrackers(s, now, log: !left);
    }

    /// <summary>Called when a server's name no longer resolves to an address.</summary>
    public void LoseAddress(ServerRuntime s, string why, long now)
    {
        if ((s.Health.Admin & AdminFlags.ResolutionMaintenance) != 0)
        {
            return;
        }

        s.Address = null;
        EnterMaintenance(s, AdminFlags.ResolutionMaintenance, $" ({why})", IsStopping(s), now);
    }

    /// <summary>Called when a server's name has resolved to an address.</summary>
    public void GainAddress(ServerRuntime s, IPAddress address, string from, long now)
    {
        if (!address.Equals(s.Address))
        {
            string old = s.Address?.ToString() ?? "(none)";
            s.Address = address;
            Log(s, Notice, HaproxyTexts.AddressChanged(s.FullName, old, address, from));
            Publish(s, now);
        }

        if ((s.Health.Admin & AdminFlags.ResolutionMaintenance) != 0)
        {
            if (s.CheckResult == CheckResult.Unknown)
            {
                s.CheckStatus = CheckStatus.Initializing;
            }

            LeaveMaintenance(s, AdminFlags.ResolutionMaintenance, "resolves again", now);
            Log(s, Notice, HaproxyTexts.ReadyByDns(Server(s)));
            Resolved?.Invoke(s);
        }
    }

    /// <summary>
    /// Copies a server's state, weight, address, port and connection limit into the slot that the shards read.
    /// </summary>
    public void Publish(ServerRuntime s, long now)
    {
        ref var slot = ref state.Servers[s.Config.Index];
        int weight = s.EffectiveWeight(now);
        slot.InMaintenance = s.Health.InMaintenance;
        slot.IsDraining = s.Health.Draining;
        slot.HasEndedBackups &= s.Counts;
        slot.HasEndedSessions &= s.Health.InMaintenance || s.Health.State == OperationalState.Stopped;
        if (s.Health is { State: OperationalState.Starting, SlowStart: > 0 })
        {
            _starting.Add(s);
            slot.Withheld = (int)Math.Clamp(1000 - (1000 * (now - s.Health.LastChange) / s.Health.SlowStart), 0, 1000);
        }
        else
        {
            slot.Withheld = 0;
        }

        slot.Weight = s.Backend.HasSlowStart ? weight : (weight + 15) / 16;
        slot.MapPort = s.Config.MapPort ? 1 : 0;
        slot.MaxConn = s.MaxConn;
        slot.Backup = s.Config.Backup ? 1 : 0;
        bool unix = s.Config.UnixPath is not null;
        if (!unix)
        {
            state.Servers.SetAddress(s.Config.Index, s.Address, s.Port);
        }

        bool isEligible = s.Health.Usable && (unix || s.Address is not null) && !s.AwaitsChecks(now);
        Volatile.Write(ref slot.Eligible, isEligible ? 1 : 0);
        changed(s.Backend.Config.Index);
    }

    /// <summary>Tells the shards whether the server, and each that tracks it, waits for new checks.</summary>
    public void PublishAwaitedChecks(ServerRuntime s, long now)
    {
        if (s.Health.Draining)
        {
            Publish(s, now);
        }

        s.Trackers.ForEach(tracker => PublishAwaitedChecks(tracker, now));
    }

    /// <summary>
    /// Updates the backend's state after a change to this server, and logs when it has lost its last usable server.
    /// </summary>
    public void UpdateBackend(ServerRuntime s, long now)
    {
        var b = s.Backend;
        bool has = s.Counts || b.Servers.Exists(static o => o.Counts);
        if (has == b.HadServer)
        {
            return;
        }

        if (has)
        {
            b.DownBefore += now - b.LastChange;
        }
        else
        {
            b.Downs++;
            string kind = b.Config.Kind == ProxyKind.Listen ? "proxy" : "backend";
            log(new(b.Config.Index, Emergency, $"{kind} {b.Config.Name} has no server available!")
            {
                ConsoleAlert = $"{kind} '{b.Config.Name}' has no server available!",
            });
        }

        b.HadServer = has;
        b.LastChange = now;
    }

    private void EnterMaintenance(ServerRuntime s, AdminFlags flag, string why, bool stopping, long now)
    {
        bool was = s.Health.InMaintenance;
        var effect = s.Health.SetAdmin(flag, now);
        if (was)
        {
            return;
        }

        Publish(s, now);
        if (effect == HealthEffect.WentDown)
        {
            Log(s, stopping ? Notice : Alert, $"{Server(s)} is going DOWN for maintenance{why}.{Left(s)}");
        }
        else
        {
            Log(s, Notice, HaproxyTexts.DownEntersMaintenance(Server(s), why));
        }

        UpdateBackend(s, now);
        if (effect == HealthEffect.WentDown)
        {
            ShutdownSessionsOf(s);
        }

        MaintainTrackers(s, now);
    }

    /// <summary>
    /// Applies <c>on-marked-down shutdown-sessions</c>. It is called after the reason has been logged.
    /// </summary>
    private void ShutdownSessionsOf(ServerRuntime s)
    {
        if (s.Config.OnMarkedDown == "shutdown-sessions")
        {
            state.Servers[s.Config.Index].HasEndedSessions = true;
            shutdownSessions(s.Config.Index);
        }
    }

    private void ShutdownBackupSessions(ServerRuntime s)
    {
        if (s is { Config: { OnMarkedUp: "shutdown-backup-sessions", Backup: false }, Counts: true })
        {
            state.Servers[s.Config.Index].HasEndedBackups = true;
            s.Backend.Servers.FindAll(static b => b.Config.Backup).ForEach(b => shutdownSessions(b.Config.Index));
        }
    }

    private bool LeaveMaintenance(ServerRuntime s, AdminFlags flags, string why, long now)
    {
        bool was = s.Health.InMaintenance;
        s.Health.ClearAdmin(flags, now);
        if (!was || s.Health.InMaintenance)
        {
            return false;
        }

        s.Fresh = false;
        FollowAgain(s, now);
        Publish(s, now);
        ShutdownBackupSessions(s);
        string name = s.Fqdn is { } f && flags == AdminFlags.ResolutionMaintenance ? $" ('{f}')" : "";
        LogAndMail(s, Notice, $"{Server(s)}{name} is {Up(s)}/{(s.Health.Draining ? "DRAIN" : "READY")} ({why}).");
        UpdateBackend(s, now);
        LeaveMaintenanceOfTrackers(s, now);
        return true;
    }

    private void Apply(ServerRuntime s, HealthEffect effect, string reason, long now, bool stopping = false)
    {
        if (effect == HealthEffect.None)
        {
            return;
        }

        Publish(s, now);
        switch (effect)
        {
            case HealthEffect.WentDown:
                LogAndMail(s, stopping ? Notice : Alert, $"{Server(s)} is DOWN{reason}.{Left(s)}");
                break;
            case HealthEffect.WentUp:
                ShutdownBackupSessions(s);
                LogAndMail(s, Notice, $"{Server(s)} is UP{reason}.{Online(s)}");
                break;
            case HealthEffect.WentStopping:
                Log(s, Notice, $"{Server(s)} is stopping{reason}.{Online(s)}");
                break;
            case HealthEffect.WarmedUp:
                LogAndMail(s, Notice, $"{Server(s)} is UP{reason}.{Online(s)}");
                break;
        }

        UpdateBackend(s, now);
        if (effect == HealthEffect.WentDown)
        {
            ShutdownSessionsOf(s);
        }

        UpdateTrackers(s, effect, now);
    }

    /// <summary>
    /// Whether the server already takes no new sessions. It is then only a notice, not an alert, when it goes down.
    /// </summary>
    private static bool IsStopping(ServerRuntime s) => s.Health.Draining || s.Health.State == OperationalState.Stopping;

    private static string Reason(ServerRuntime s)
    {
        string text = ", reason: " + s.CheckStatus.Description();
        if (s.CheckStatus.HasCode())
        {
            text += FormattableString.Invariant($", code: {s.CheckCode}");
        }

        if (s.CheckInfo.Length > 0)
        {
            text += $", info: \"{Printable(s.CheckInfo)}\"";
        }

        if (s.CheckDuration < 0)
        {
            return text;
        }

        return text + FormattableString.Invariant($", check duration: {s.CheckDuration}ms");
    }

    /// <summary>Escapes a check's response for a log line: each unprintable character becomes &lt;XX&gt;.</summary>
    private static string Printable(string info)
    {
        if (!info.Any(IsSpecial))
        {
            return info;
        }

        return string.Concat(info.Select(c => IsSpecial(c) ? $"<{(int)c:X2}>" : c.ToString()));
    }

    private static bool IsSpecial(char c) => c is < ' ' or > '~' or '"' or '<';

    private static string Progress(ServerRuntime s)
    {
        if (s.Health.State == OperationalState.Stopped)
        {
            return FormattableString.Invariant($"{s.Health.Health}/{s.Health.Rise} DOWN");
        }

        return FormattableString.Invariant($"{s.Health.Health - s.Health.Rise + 1}/{s.Health.Fall} UP");
    }

    private string Left(ServerRuntime s)
    {
        var c = state.Counters;
        long sessions = c.Sum(c.Server(s.Config.Index), Counter.SessionsCurrent);
        long queue = c.Sum(c.Backend(s.Backend.Config.Index), Counter.QueueCurrent);
        return FormattableString.Invariant($" {s.Backend.Active} active and {s.Backend.Backups} backup servers left.")
            + (s.Backend.Active == 0 && s.Backend.Backups > 0 ? " Running on backup." : "")
            + HaproxyTexts.SessionsLeft(sessions, queue);
    }

    private string Online(ServerRuntime s)
    {
        var c = state.Counters;
        long queue = c.Sum(c.Backend(s.Backend.Config.Index), Counter.QueueCurrent);
        return FormattableString.Invariant($" {s.Backend.Active} active and {s.Backend.Backups} backup servers online.")
            + (s.Backend.Active == 0 && s.Backend.Backups > 0 ? " Running on backup." : "")
            + FormattableString.Invariant($" 0 sessions requeued, {queue} total in queue.");
    }

    private static string Kind(ServerRuntime s, bool capital)
    {
        if (!s.Config.Backup)
        {
            return "";
        }

        if (capital)
        {
            return "Backup ";
        }

        return "backup ";
    }

    private static string Server(ServerRuntime s) => $"{Kind(s, true)}Server {s.FullName}";

    private void Log(ServerRuntime s, int level, string text) => log(new(s.Backend.Config.Index, level, text));

    private void LogAndMail(ServerRuntime s, int level, string text) =>
        log(new(s.Backend.Config.Index, level, text) { MailLevel = level });
}
