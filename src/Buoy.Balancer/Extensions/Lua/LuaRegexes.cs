using Buoy.Balancer.Expressions.Patterns;
using Buoy.Linux;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>One state's compiled regular expressions. A script's <c>Regex</c> holds only its pattern.</summary>
internal sealed class LuaRegexes
{
    /// <summary>The cache is limited because patterns may come from clients.</summary>
    private const int MaxCached = 16384;
    private readonly Dictionary<(string, bool), ByteRegex> _cached = [];

    /// <summary>The native functions. Their first arguments are the pattern, and whether it ignores case.</summary>
    public static readonly (string, LuaNative)[] Natives =
    [
        ("regex_error", static (call, s) =>
            call.State.Regexes.Find(s.Text(1), s.IsTrue(2), out string error) is null ? s.Push(error) : s.PushNil()),
        ("regex_match", Match),
    ];

    /// <summary>Returns the compiled pattern, or null and an error if it is invalid.</summary>
    public ByteRegex? Find(string pattern, bool ignoreCase, out string error)
    {
        if (Pcre2Pattern.Load() is { } problem)
        {
            throw new LuaFaultException(problem);
        }

        error = "";
        if (_cached.TryGetValue((pattern, ignoreCase), out var known))
        {
            return known;
        }

        if (_cached.Count == MaxCached)
        {
            _cached.Clear();
        }

        if (ByteRegex.Create(pattern, ignoreCase, capture: true, out error) is not { } regex)
        {
            return null;
        }

        return _cached[(pattern, ignoreCase)] = regex;
    }

    /// <summary>Pushes whether the text matches, and the groups before the first unset one, as HAProxy does.</summary>
    private static int Match(LuaCall call, LuaStack s)
    {
        Span<ByteGroup> groups = stackalloc ByteGroup[Pcre2Pattern.MaxGroups];
        var text = s.Bytes(3);
        int count = call.State.Regexes.Find(s.Text(1), s.IsTrue(2), out _)!.Match(text, 0, groups);
        _ = s.Push(count > 0);
        LuaLibrary.lua_createtable(s.Handle, count, 0);
        for (int i = 0; i < count && groups[i].Start >= 0; i++)
        {
            _ = s.Push(text.Slice(groups[i].Start, groups[i].Length));
            LuaLibrary.lua_rawseti(s.Handle, -2, i + 1);
        }

        return 2;
    }
}
