using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Linux;
using static Buoy.Linux.LuaLibrary;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>A script has used the API in a way for which HAProxy raises an error too.</summary>
internal sealed class LuaException(string message) : Exception(message);

/// <summary>A limit or a missing feature of Buoy's own. See <see cref="LuaCall.Fault"/>.</summary>
internal sealed class LuaFaultException(string message) : Exception(message);

/// <summary>A function that scripts call. It returns the number of results that it has pushed.</summary>
internal delegate int LuaNative(LuaCall call, LuaStack s);

/// <summary>The stack of a coroutine. Each push returns 1, so that a native function can return their sum.</summary>
internal readonly unsafe struct LuaStack(nint l)
{
    public nint Handle => l;

    public int Count => lua_gettop(l);

    public LuaType TypeOf(int at) => lua_type(l, at);

    public bool IsTrue(int at) => lua_toboolean(l, at) != 0;

    /// <summary>Returns the bytes of a string or a number. They are valid while the value is on the stack.</summary>
    public ReadOnlySpan<byte> Bytes(int at)
    {
        byte* text = lua_tolstring(l, at, out nint length);
        if (text == null)
        {
            throw Unexpected(at, "string");
        }

        return new(text, checked((int)length));
    }

    public string Text(int at) => ByteText.Of(Bytes(at));

    public long Integer(int at)
    {
        int isInteger;
        long number = lua_tointegerx(l, at, &isInteger);
        if (isInteger == 0)
        {
            throw Unexpected(at, "integer");
        }

        return number;
    }

    private LuaException Unexpected(int at, string type) =>
        new($"bad argument ({type} expected, got {TypeOf(at).ToString().ToLowerInvariant()})");

    public int Push(ReadOnlySpan<byte> bytes)
    {
        _ = lua_pushlstring(l, bytes, bytes.Length);
        return 1;
    }

    public int Push(string? text) => text is null ? PushNil() : Push(ByteText.Bytes(text));

    public int Push(long number)
    {
        lua_pushinteger(l, number);
        return 1;
    }

    public int Push(bool value)
    {
        lua_pushboolean(l, value ? 1 : 0);
        return 1;
    }

    public int PushNil()
    {
        lua_pushnil(l);
        return 1;
    }

    public int PushKept(int reference)
    {
        _ = lua_rawgeti(l, Registry, reference);
        return 1;
    }

    /// <summary>Pushes a table of strings, integers, booleans and further such tables.</summary>
    public int Push(IEnumerable<(string Key, object? Value)> fields)
    {
        lua_createtable(l, 0, 0);
        foreach (var (key, value) in fields)
        {
            _ = Push(key) + value switch
            {
                long number => Push(number),
                int number => Push(number),
                bool flag => Push(flag),
                IEnumerable<(string, object?)> table => Push(table),
                _ => Push((string?)value),
            };
            lua_rawset(l, -3);
        }

        return 1;
    }

    /// <summary>Stores a value in the registry, and returns its reference.</summary>
    public int Keep(int at)
    {
        lua_pushvalue(l, at);
        return luaL_ref(l, Registry);
    }

    /// <summary>
    /// Converts a value to a sample. As in HAProxy, a fraction is 0, and nil or a table is false. Text points into the
    /// stack.
    /// </summary>
    public Sample SampleAt(int at)
    {
        var sample = default(Sample);
        var type = TypeOf(at);
        if (type == LuaType.String)
        {
            sample.SetText(lua_tolstring(l, at, out nint length), (int)length);
        }
        else if (type == LuaType.Number)
        {
            sample.SetInteger(lua_tointegerx(l, at, null));
        }
        else
        {
            sample.SetBool(type == LuaType.Boolean && IsTrue(at));
        }

        return sample;
    }
}
