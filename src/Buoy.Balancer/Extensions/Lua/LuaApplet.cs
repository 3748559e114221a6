using Buoy.Balancer.Engine.Extensions;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>A task that reads a client's bytes and writes the response: a service or a command.</summary>
internal abstract class LuaApplet(ShardServices shard, LuaFunction registered, LuaState state)
    : LuaTask(shard, state, state.Functions[registered.Key])
{
    public static readonly (string, LuaNative)[] Natives =
    [
        ("applet_read", static (call, s) => Of(call).Read(s)),
        ("applet_write", static (call, s) => s.Push(Of(call).Write(s.Bytes(1)))),
    ];

    protected override string Subject => $"{registered.Kind} '{registered.Name}'";

    protected abstract IEnumerable<string> Arguments { get; }

    protected override void Begin(int function)
    {
        Call.Applet = this;
        var stack = Call.Begin(function, State.Runtime.Settings.ServiceMs);
        foreach (string argument in Arguments)
        {
            _ = stack.Push(argument);
        }
    }

    /// <summary>Pushes the received bytes, or false at the end of the input, or nil if the script must wait.</summary>
    protected abstract int Read(LuaStack s);

    /// <summary>Accepts all the bytes. Returns false if the script must wait before it writes more.</summary>
    protected abstract bool Write(ReadOnlySpan<byte> bytes);

    private static LuaApplet Of(LuaCall call) => call.Applet ?? throw new LuaException("that applet has ended");
}
