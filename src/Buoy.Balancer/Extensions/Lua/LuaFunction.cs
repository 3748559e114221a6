namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// A function that a script has registered under a name. Each shard's state has its own copy of a per-thread function.
/// </summary>
internal sealed record LuaFunction(LuaRuntime Runtime, string Kind, string Name, bool IsShared, int Arguments)
{
    public string Key { get; } = $"{Kind} {Name}";

    public LuaState StateOf(int shard) => Runtime.States[IsShared ? 0 : shard + 1];
}
