namespace Buoy.Balancer.Health;

/// <summary>srv_op_state of <c>show servers state</c>.</summary>
public enum OperationalState
{
    /// <summary>Down.</summary>
    Stopped = 0,

    /// <summary>Up, its weight still growing (slowstart).</summary>
    Starting = 1,

    /// <summary>Up.</summary>
    Running = 2,

    /// <summary>Up, but takes only persistent sessions.</summary>
    Stopping = 3,
}

/// <summary>srv_admin_state of <c>show servers state</c>: why an operator, the configuration or DNS took the server
/// out.</summary>
[Flags]
public enum AdminFlags
{
    None = 0,

    /// <summary>Put into maintenance on the runtime API.</summary>
    ForcedMaintenance = 0x01,

    /// <summary>The tracked server is in maintenance.</summary>
    InheritedMaintenance = 0x02,

    /// <summary>Maintenance by the keyword <c>disabled</c>.</summary>
    ConfiguredMaintenance = 0x04,

    /// <summary>Put into drain on the runtime API.</summary>
    ForcedDrain = 0x08,

    /// <summary>The tracked server drains.</summary>
    InheritedDrain = 0x10,

    /// <summary>In maintenance because the server's DNS name resolves to no address.</summary>
    ResolutionMaintenance = 0x20,

    /// <summary>The server's DNS name was set on the runtime API.</summary>
    NameSet = 0x40,

    /// <summary>
    /// The flags that put a server into maintenance. <c>disabled</c> acts through ForcedMaintenance, and
    /// ConfiguredMaintenance only records its origin.
    /// </summary>
    AnyMaintenance = ForcedMaintenance | InheritedMaintenance | ResolutionMaintenance,
}

/// <summary>The change of state that an event has caused, which the caller publishes and logs.</summary>
public enum HealthEffect
{
    None,

    /// <summary>Stopped → Starting or Running.</summary>
    WentUp,

    /// <summary>Starting, Running or Stopping → Stopped.</summary>
    WentDown,

    /// <summary>→ Stopping.</summary>
    WentStopping,

    /// <summary>Starting → Running: slowstart is over.</summary>
    WarmedUp,
}

/// <summary>
/// The health of one server: rise, fall and the operational state (configuration manual 5.2). It does no I/O.
/// <code>
///            health = 0          0 &lt; health &lt; rise        rise … rise+fall-1
///            Stopped       →     Stopped, going up    →    Running (Starting while slowstart lasts)
///            Stopped       ←           failed: 0      ←    failed at rise
/// </code>
/// A server starts Running with health = rise. The first failed check takes it down, and the first passed check gives
/// it full health.
/// </summary>
public sealed partial class ServerHealth(int rise, int fall, int slowStart, bool hasCheck = true, bool hasAgent = false)
{
    /// <summary>The server's <c>init-state</c>.</summary>
    public InitialState First { get; init; }

    /// <summary>Consecutive good checks that bring a server up.</summary>
    public int Rise { get; } = Math.Max(1, rise);

    /// <summary>Consecutive bad checks that take a server down.</summary>
    public int Fall { get; } = Math.Max(1, fall);

    /// <summary>
    /// The time in ms over which the weight grows after the server comes up. 0 means full weight at once.
    /// </summary>
    public int SlowStart { get; } = slowStart;

    /// <summary>The counter, 0 … <see cref="Full"/>.</summary>
    public int Health { get; private set; } = Math.Max(1, rise);

    /// <summary>The maximum value of the health counter.</summary>
    public int Full => Rise + Fall - 1;

    public OperationalState State { get; private set; } = OperationalState.Running;

    /// <summary>Maintenance and drain.</summary>
    public AdminFlags Admin { get; private set; }

    /// <summary>Time in ms of the last change of state.</summary>
    public long LastChange { get; private set; }

    /// <summary>Failed checks, counted only while up.</summary>
    public long FailedChecks { get; private set; }

    /// <summary>Changes from up to down.</summary>
    public long Downs { get; private set; }

    /// <summary>Sum in ms of the times spent down before the last change.</summary>
    private long _downBefore;

    /// <summary>1 if the agent has reported "up" or nothing yet, and 0 if it has reported "down".</summary>
    public int AgentHealth { get; private set; } = 1;

    /// <summary>Whether the server has an agent check, whose result counts in addition to the health checks.</summary>
    public bool HasAgent { get; set; } = hasAgent;

    /// <summary>Whether the server has health checks.</summary>
    public bool HasCheck { get; set; } = hasCheck;

    /// <summary>In maintenance of any kind.</summary>
    public bool InMaintenance => (Admin & AdminFlags.AnyMaintenance) != 0;

    /// <summary>Whether the server is in drain mode, forced or inherited.</summary>
    public bool Draining => (Admin & (AdminFlags.ForcedDrain | AdminFlags.InheritedDrain)) != 0;

    /// <summary>Whether connections may be sent to the server.</summary>
    public bool Usable => State != OperationalState.Stopped && !InMaintenance;

    /// <summary>Sum in ms of the times spent down, the current one included.</summary>
    public long DownTime(long now) => _downBefore + (State == OperationalState.Stopped ? now - LastChange : 0);

    /// <summary>
    /// Returns the effective share of the weight, in sixteenths. It is 16, except during slowstart, when it grows once
    /// a second.
    /// </summary>
    public int Throttle(long now)
    {
        if (State != OperationalState.Starting || SlowStart <= 0)
        {
            return 16;
        }

        long slow = Math.Max(1, SlowStart / 1000), seconds = Math.Max(0, (now - LastChange) / 1000);
        return (int)Math.Clamp(((16 * seconds) + slow) / slow, 1, 16);
    }

    /// <summary>
    /// Whether the server gets clients although it has recently failed a check, or has not had one yet.
    /// </summary>
    public bool IsInDoubt => Usable && Health < Full;

    /// <summary>Time in ms until the next check is due after this one.</summary>
    public int NextInterval(int inter, int? fastInter, int? downInter)
    {
        if (State == OperationalState.Stopped && Health == 0)
        {
            return downInter ?? inter;
        }

        if (Health == Full)
        {
            return inter;
        }

        if (Health < Full && (State != OperationalState.Stopped || Health > 0))
        {
            return fastInter ?? inter;
        }

        return inter;
    }

    /// <summary>Sets the initial state, and the time at which it began.</summary>
    public void Begin(long now, AdminFlags admin)
    {
        LastChange = now;
        Admin = admin;
        if (InMaintenance)
        {
            State = OperationalState.Stopped;
            Health = 0;

            // An unresolved name counts as a change to down, but the keyword "disabled" does not.
            Downs = (admin & AdminFlags.ResolutionMaintenance) != 0 ? 1 : 0;
            return;
        }

        Health = FirstHealth;
        State = BeginsDown ? OperationalState.Stopped : OperationalState.Running;
    }

    private bool BeginsDown => First is InitialState.Down or InitialState.FullyDown;

    private int FirstHealth => First switch
    {
        InitialState.FullyUp => Full, InitialState.Down => Rise - 1, InitialState.FullyDown => 0, _ => Rise,
    };

    /// <summary>Applies the result of a finished health check.</summary>
    public HealthEffect OnCheck(CheckResult result, long now)
    {
        if (InMaintenance || result is CheckResult.Unknown or CheckResult.Neutral)
        {
            return HealthEffect.None;
        }

        if (result == CheckResult.Failed)
        {
            if (State == OperationalState.Stopped)
            {
                Health = 0;
                return HealthEffect.None;
            }

            FailedChecks++;
            if (Health > Rise)
            {
                Health--;
                return HealthEffect.None;
            }

            Health = 0;
            return Enter(OperationalState.Stopped, now);
        }

        if (Health < Full)
        {
            Health++;
            if (Health < Rise)
            {
                return HealthEffect.None;
            }

            Health = Full;
        }

        if (result == CheckResult.ConditionallyPassed)
        {
            if (!AgentAgrees || State is OperationalState.Stopping)
            {
                return HealthEffect.None;
            }

            return Enter(OperationalState.Stopping, now);
        }

        if (State is OperationalState.Stopped or OperationalState.Stopping && AgentAgrees)
        {
            return EnterUp(now);
        }

        return HealthEffect.None;
    }

    /// <summary>
    /// Lowers the health so that two more failed checks take the server down (<c>on-error sudden-death</c>), or, with
    /// <paramref name="last"/>, one (<c>mark-down</c>).
    /// </summary>
    public void Weaken(bool last) => Health = Math.Min(Health, last ? Rise : Rise + 1);

    /// <summary>
    /// Applies an agent's reply. Only an explicit "up" or "down" counts, because an unreachable agent says nothing
    /// about the server.
    /// </summary>
    public HealthEffect OnAgent(bool up, bool down, long now)
    {
        if (!up && !down)
        {
            return HealthEffect.None;
        }

        AgentHealth = up ? 1 : 0;
        if (InMaintenance)
        {
            return HealthEffect.None;
        }

        if (down)
        {
            if (State == OperationalState.Stopped)
            {
                return HealthEffect.None;
            }

            return Enter(OperationalState.Stopped, now);
        }

        if (State == OperationalState.Stopped && (!HasCheck || Health >= Rise))
        {
            return EnterUp(now);
        }

        return HealthEffect.None;
    }

    /// <summary>Whether there is no agent, or it has not reported the server as down.</summary>
    private bool AgentAgrees => !HasAgent || AgentHealth > 0;

    /// <summary>The runtime API's <c>set server … health</c>.</summary>
    public HealthEffect Force(OperationalState state, long now)
    {
        Health = state == OperationalState.Stopped ? 0 : Full;
        if (InMaintenance
            || (state == OperationalState.Running && State is OperationalState.Running or OperationalState.Starting))
        {
            return HealthEffect.None;
        }

        if (state == OperationalState.Running)
        {
            AgentHealth = 1;
        }

        if (State == state)
        {
            return HealthEffect.None;
        }

        if (state == OperationalState.Running)
        {
            return EnterUp(now);
        }

        return Enter(state, now);
    }

    /// <summary>Follows the tracked server into its new state (<c>track</c>).</summary>
    public HealthEffect Follow(OperationalState state, long now)
    {
        if (InMaintenance)
        {
            return HealthEffect.None;
        }

        bool up = state is OperationalState.Running or OperationalState.Starting;
        bool isUp = State is OperationalState.Running or OperationalState.Starting;
        if (up)
        {
            if (isUp)
            {
                return HealthEffect.None;
            }

            return EnterUp(now);
        }

        if (State == state)
        {
            return HealthEffect.None;
        }

        return Enter(state, now);
    }

    /// <summary>Called periodically. Ends slowstart when its time is over.</summary>
    public HealthEffect OnTick(long now)
    {
        if (State == OperationalState.Starting && now - LastChange >= SlowStart)
        {
            return EnterRunning();
        }

        return HealthEffect.None;
    }

    /// <summary>Sets maintenance or drain flags. Entering maintenance takes the server down.</summary>
    public HealthEffect SetAdmin(AdminFlags flags, long now)
    {
        bool was = InMaintenance;
        Admin |= flags;
        if (was || !InMaintenance)
        {
            return HealthEffect.None;
        }

        Health = 0;
        if (State == OperationalState.Stopped)
        {
            return HealthEffect.None;
        }

        return Enter(OperationalState.Stopped, now);
    }

    /// <summary>
    /// Clears maintenance or drain flags. When the last maintenance flag is cleared, the server starts again in its
    /// initial state (<see cref="First"/>). By default that is up with health = rise, which the next check must
    /// confirm.
    /// </summary>
    public HealthEffect ClearAdmin(AdminFlags flags, long now)
    {
        bool was = InMaintenance;
        Admin &= ~flags;
        if (!was || InMaintenance)
        {
            return HealthEffect.None;
        }

        if (HasCheck)
        {
            Health = FirstHealth;
        }

        AgentHealth = 1;
        return BeginsDown ? HealthEffect.None : EnterUp(now);
    }

    /// <summary>"clear counters all".</summary>
    public void ClearCounters()
    {
        FailedChecks = 0;
        Downs = 0;
    }

    private HealthEffect EnterUp(long now) =>
        Enter(SlowStart > 0 ? OperationalState.Starting : OperationalState.Running, now);

    private HealthEffect EnterRunning()
    {
        State = OperationalState.Running;
        return HealthEffect.WarmedUp;
    }

    private HealthEffect Enter(OperationalState next, long now)
    {
        if (State == OperationalState.Stopped)
        {
            _downBefore += now - LastChange;
        }

        bool up = State == OperationalState.Stopped || State == OperationalState.Stopping;
        State = next;
        LastChange = now;
        switch (next)
        {
            case OperationalState.Stopped:
                Downs++;
                return HealthEffect.WentDown;
            case OperationalState.Stopping:
                return HealthEffect.WentStopping;
            default:
                return up ? HealthEffect.WentUp : HealthEffect.None;
        }
    }
}
