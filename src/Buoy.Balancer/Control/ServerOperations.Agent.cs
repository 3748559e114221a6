using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Control;

/// <summary>
/// Applies agents' responses and observed traffic errors, and builds the state header that checks send to a server.
/// </summary>
public sealed partial class ServerOperations
{
    /// <summary>Called when an agent check has finished.</summary>
    public void OnAgent(ServerRuntime s, CheckReport report, long duration, long now)
    {
        if (s.Agent is not { Enabled: true } agent)
        {
            return;
        }

        var reply = report.Agent;
        switch (reply?.Admin)
        {
            case "maint" when !s.Health.Admin.HasFlag(AdminFlags.ForcedMaintenance):
                Maintain(s, now);
                break;
            case "drain" when !s.Health.Draining:
                Drain(s, now);
                break;
            case "ready":
                Ready(s, now);
                break;
        }

        if ((reply?.Weight ?? (s.Config.Weight * (long?)reply?.Percent / 100)) is { } weight)
        {
            s.UserWeight = (int)Math.Min(256, weight);
            Publish(s, now);
            UpdateBackend(s, now);
            if (s.Health.Draining)
            {
                LogAndMail(s, Notice, $"{Server(s)} remains in forced drain mode.");
            }
        }

        if (reply?.MaxConn is { } max)
        {
            s.MaxConn = max;
            Publish(s, now);
        }

        bool news = agent.Status != report.Status;
        agent.Status = report.Status;
        agent.Info = report.Info;
        agent.Duration = duration;
        int before = s.Health.AgentHealth;
        bool stopping = IsStopping(s);
        var effect = s.Health.OnAgent(report.Status == CheckStatus.L7Ok, report.Status == CheckStatus.L7Status, now);
        string reason = AgentReason(agent);
        if (s.Backend.Config.LogHealthChecks && report.Status.Result() != CheckResult.Neutral
            && (news || before != s.Health.AgentHealth))
        {
            string how = report.Status.Result() == CheckResult.Passed ? "succeeded" : "failed";
            string status = s.Health.AgentHealth > 0 ? "1/1 UP" : "0/1 DOWN";
            Log(s, Notice, $"Agent check for {Kind(s, false)}server {s.FullName} {how}{reason}, status: {status}.");
            reason = "";
        }

        Apply(s, effect, reason, now, stopping);
    }

    /// <summary>
    /// Called when errors in live traffic have reached a server's limit (configuration manual 5.2 <c>observe</c>).
    /// </summary>
    public void OnErrors(ServerRuntime s, string last, long now)
    {
        if (s.Health.InMaintenance || !s.CheckEnabled || s.Health.State == OperationalState.Stopped)
        {
            return;
        }

        s.Observed++;
        if (s.Config.OnError != Configuration.ErrorAction.FastInter)
        {
            if (s.Config.OnError != Configuration.ErrorAction.FailCheck)
            {
                s.Health.Weaken(last: s.Config.OnError == Configuration.ErrorAction.MarkDown);
            }

            int limit = s.Config.ErrorLimit ?? TrafficObserver.DefaultLimit;
            OnCheck(s, CheckStatus.Analyzed, 0,
                HaproxyTexts.ErrorLimitReached(limit, last), -1, now);
        }

        CheckSoon?.Invoke(s);
    }

    /// <summary>Called when a server's next check should not wait for the whole interval.</summary>
    public Action<ServerRuntime>? CheckSoon { get; set; }

    /// <summary><c>set server … agent up|down</c>.</summary>
    public void ForceAgent(ServerRuntime s, bool up, long now)
    {
        bool stopping = IsStopping(s);
        Apply(s, s.Health.OnAgent(up, !up, now), ", changed from CLI", now, stopping);
    }

    /// <summary>The header X-Haproxy-Server-State (configuration manual 4.2 <c>http-check send-state</c>).</summary>
    public string StateHeader(ServerRuntime s, string node)
    {
        var h = s.Health;
        string status = StatusOf(h);
        var c = state.Counters;
        long sessions = c.Sum(c.Server(s.Config.Index), Counter.SessionsCurrent);
        long all = c.Sum(c.Backend(s.Backend.Config.Index), Counter.SessionsCurrent);
        long queue = c.Sum(c.Server(s.Config.Index), Counter.QueueCurrent);
        bool backups = s.Backend.Active == 0;
        int total = s.Backend.Servers.Where(o => o.Counts && o.Config.Backup == backups).Sum(o => o.UserWeight);
        int own = h.Draining ? 0 : s.UserWeight;
        return FormattableString.Invariant(
            $"{status}; address={s.Address}; port={s.Port}; name={s.FullName}; node={node}; ")
            + FormattableString.Invariant($"weight={own}/{total}; scur={sessions}/{all}; qcur={queue}");
    }

    private static string StatusOf(ServerHealth h)
    {
        if (h.State == OperationalState.Stopped)
        {
            return h.Health > 0 ? FormattableString.Invariant($"DOWN {h.Health}/{h.Rise}") : "DOWN";
        }

        string status = h.State == OperationalState.Stopping ? "NOLB" : "UP";
        if (h.Health < h.Full)
        {
            status += FormattableString.Invariant($" {h.Health - h.Rise + 1}/{h.Fall}");
        }

        return status;
    }

    private static string AgentReason(AgentState agent)
    {
        string text = ", reason: " + agent.Status.Description() + (agent.Status.HasCode() ? ", code: 0" : "");
        if (agent.Info.Length > 0 && agent.Status != CheckStatus.L7Timeout)
        {
            text += $", info: \"{Printable(agent.Info)}\"";
        }

        return text + FormattableString.Invariant($", check duration: {agent.Duration}ms");
    }
}
