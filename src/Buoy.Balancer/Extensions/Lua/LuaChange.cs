using Buoy.Balancer.Control;
using Buoy.Balancer.Control.Cli;
using static Buoy.Linux.LuaLibrary;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// A script's change to a server or a proxy, run as a command of the runtime API on this node alone. It is posted to
/// the control thread, and the script yields until it is done. The shard must not block, since a health check may be
/// waiting for the same Lua state.
/// </summary>
internal sealed class LuaChange(ControlPlane plane, string[] words)
{
    /// <summary>
    /// Limits the queued changes. A fetch cannot yield, so nothing else keeps it from outrunning the control thread.
    /// </summary>
    private const int MaxPending = 100_000;
    private static int _pending;
    private volatile string? _response;

    public static readonly (string, LuaNative)[] Natives =
    [
        ("change", Begin),
        ("change_response", static (call, s) => s.Push(call.Change!._response)),
    ];

    /// <summary>
    /// Arguments: the command's words. Pushes the command's response, or nil if the script must wait for it.
    /// </summary>
    private static int Begin(LuaCall call, LuaStack s)
    {
        var control = ControlNatives.ControlOf(call);
        var change = new LuaChange(control, [.. Enumerable.Range(1, s.Count).Select(s.Text)]);
        if (control.IsOwner)
        {
            return s.Push(change.Run());
        }

        if (Volatile.Read(ref _pending) >= MaxPending)
        {
            throw new LuaFaultException($"{MaxPending} changes are waiting for the control thread");
        }

        var shard = call.Shard;
        var wake = call.Wake;
        bool waits = wake is not null && lua_isyieldable(s.Handle) != 0 && lua_isyieldable(call.Stack.Handle) != 0;
        _ = Interlocked.Increment(ref _pending);
        control.Post(() =>
        {
            _ = Interlocked.Decrement(ref _pending);
            change._response = change.Run();
            if (waits)
            {
                shard!.Post(wake!);
            }
        });
        if (waits)
        {
            call.Change = change;
        }

        return s.Push(waits ? null : "");
    }

    private string Run()
    {
        var reply = CliCommands.RunHere(plane.Cli.Context(), words);
        plane.Flush();
        return reply.Text;
    }
}
