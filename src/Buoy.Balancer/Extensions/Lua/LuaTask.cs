using Buoy.Balancer.Engine.Extensions;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// A Lua function from <c>core.register_task</c>. It runs on a shard, outside any request, and may yield.
/// </summary>
internal class LuaTask : SideLink
{
    private readonly int _function;

    public LuaTask(ShardServices shard, LuaState state, int function)
        : base(shard)
    {
        State = state;
        _function = function;
        Call = new() { Shard = shard, Wake = WakeIfActive };
    }

    protected LuaState State { get; }

    protected LuaCall Call { get; }

    protected virtual string Subject => "task";

    public override void OnTurn()
    {
        using var entered = Call.Enter(State);
        if (!Call.IsActive)
        {
            Begin(_function);
        }

        var progress = Call.Resume();
        if (progress != LuaProgress.Waiting)
        {
            Call.End();
            Close();
            if (progress == LuaProgress.Failed)
            {
                State.Runtime.Report(Subject, Call);
            }
        }
        else if (Call.WaitMs == 0)
        {
            WakeSoon();
        }
        else
        {
            WakeAt(Shard.Now + Call.WaitMs);
        }
    }

    protected virtual void Begin(int function)
    {
        _ = Call.Begin(function, State.Runtime.Settings.TaskMs);
        State.Release(function);
    }

    protected void WakeIfActive()
    {
        if (!HasEnded)
        {
            WakeSoon();
        }
    }
}
