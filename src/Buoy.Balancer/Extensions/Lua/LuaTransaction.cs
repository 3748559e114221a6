using System.Runtime.InteropServices;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// The data that one Lua state keeps for a request: the running or waiting action, and the value of <c>set_priv</c>.
/// </summary>
internal sealed class LuaTransaction : StreamAttachment, IPendingAction
{
    private readonly LuaCall _call = new();
    private LuaAction _action = null!;
    private StreamWaker _waker;
    private Action? _wake;
    private List<byte[]>? _kept;

    public (LuaState State, int Reference)? Private { get; set; }

    public bool WantsBytes => _call.WantsBytes;

    public LuaCall Begin(LuaAction action, RuleRun run, bool mayWait)
    {
        // The rules of an error page may run while an earlier action still waits.
        _call.Cancel();
        _action = action;
        _waker = run.Waker;
        _call.Run = run;
        _call.Scope = run.Scope;
        _call.Wake = mayWait ? _wake ??= () => _waker.Wake() : null;
        return _call;
    }

    public RuleResult Resume(RuleRun run)
    {
        using var entered = _call.Enter(_call.State);
        return _action.Continue(run, this, _call);
    }

    public void Cancel() => _call.Cancel();

    /// <summary>Returns the address of a pinned copy of the bytes, which is valid until the request ends.</summary>
    public nint Keep(ReadOnlySpan<byte> bytes)
    {
        byte[] copy = GC.AllocateUninitializedArray<byte>(bytes.Length, pinned: true);
        bytes.CopyTo(copy);
        (_kept ??= []).Add(copy);
        return Marshal.UnsafeAddrOfPinnedArrayElement(copy, 0);
    }

    public override void Reset()
    {
        _kept = null;
        ReleasePrivate();
    }

    public void ReleasePrivate()
    {
        if (Private is { } privateValue)
        {
            var (state, reference) = privateValue;
            using var entered = _call.Enter(state);
            state.Release(reference);
            Private = null;
        }
    }
}
