using System.Buffers;
using System.Text;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;
using Buoy.Http;
using Buoy.Linux;
using static Buoy.Linux.LuaLibrary;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>What api/txn.lua does to messages and buffers. Most take, first, whether they mean the response.</summary>
internal static unsafe class MessageNatives
{
    private static readonly SearchValues<byte> Token =
        SearchValues.Create("!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"u8);

    public static readonly (string, LuaNative)[] All =
    [
        ("is_http", static (call, s) => s.Push(SampleNatives.StreamOf(call).Http)),
        ("headers", Headers),
        ("add_header", AddHeader),
        ("del_header", DeleteHeader),
        ("rewrite", Rewrite),
        ("reply", BeginReply),
        ("adjust", Adjust),
        ("buffer", ReadBuffer),
        ("set_buffer", ReplaceBuffer),
        ("send", SendToClient),
    ];

    private static RuleRun RulesOf(LuaCall call) => call.Run ?? throw new LuaException("only an action can do that");

    private static HttpMessage MessageOf(LuaCall call, LuaStack s) =>
        (s.IsTrue(1) ? SampleNatives.StreamOf(call).Response : SampleNatives.StreamOf(call).Request)
            is { Present: true } message ? message
            : throw new LuaException($"the HTTP {(s.IsTrue(1) ? "response" : "request")} is not available here");

    private static ReadOnlySpan<byte> Line(LuaStack s, int at) =>
        s.Bytes(at) is var text && !text.ContainsAny("\r\n\0"u8)
        ? text : throw new LuaException("a line break or a NUL is not allowed in HTTP headers");

    private static byte* Keep(LuaCall call, ReadOnlySpan<byte> bytes)
    {
        var copy = default(Sample);
        return copy.SetCopy(call.Scope!, bytes) ? copy.Data : throw new LuaException("a rule's memory is used up");
    }

    /// <summary>A table by name, of tables whose values count from 0.</summary>
    private static int Headers(LuaCall call, LuaStack s)
    {
        var (message, l) = (MessageOf(call, s), s.Handle);
        lua_createtable(l, 0, message.Count);
        foreach (ref readonly var line in message.Lines.AsSpan(0, message.Count))
        {
            _ = s.Push(line.NameBytes);
            lua_pushvalue(l, -1);
            long index = lua_rawget(l, -3) == LuaType.Nil ? 0 : lua_rawlen(l, -1) + 1;
            if (index == 0)
            {
                lua_settop(l, -2);
                lua_createtable(l, 0, 1);
            }

            _ = s.Push(line.ValueBytes);
            lua_rawseti(l, -2, index);
            lua_rawset(l, -3);
        }

        return 1;
    }

    /// <summary>Then: name, value, and whether it replaces those of its name.</summary>
    private static int AddHeader(LuaCall call, LuaStack s)
    {
        var message = MessageOf(call, s);
        ReadOnlySpan<byte> name = s.Bytes(2), value = Line(s, 3);
        if (name.IsEmpty || name.ContainsAnyExcept(Token))
        {
            throw new LuaException($"invalid header name '{s.Text(2)}'");
        }

        _ = s.IsTrue(4) ? DeleteHeader(call, s) : 0;
        byte* lower = Keep(call, name);
        _ = Ascii.ToLowerInPlace(new Span<byte>(lower, name.Length), out _);
        var known = HeaderNames.Known(ByteText.Of(new(lower, name.Length)));
        return s.Push(RuledHead.Size(message) + name.Length + value.Length + RuledHead.Reserve < call.Scope!.BufferSize
            && message.Add(lower, name.Length, Keep(call, value), value.Length, known)
            && (known != KnownField.Host || s.IsTrue(1) || HeaderNames.FollowHost(RulesOf(call), value)));
    }

    private static int DeleteHeader(LuaCall call, LuaStack s)
    {
        var message = MessageOf(call, s);
        var name = s.Bytes(2);
        for (int i = message.Count - 1; i >= 0; i--)
        {
            if (Ascii.EqualsIgnoreCase(message.Lines[i].NameBytes, name))
            {
                message.RemoveAt(i);
            }
        }

        return 0;
    }

    private sealed class Literal(byte[] text) : IFormatString
    {
        public int Write(SampleScope scope, byte* into, int capacity) => text.AsSpan().TryCopyTo(new(into, capacity))
            ? text.Length : throw new LuaException($"the text is longer than {capacity} bytes");
    }

    /// <summary>Then: what is rewritten, its new text, and a status or a header's name and pattern.</summary>
    private static int Rewrite(LuaCall call, LuaStack s)
    {
        _ = MessageOf(call, s);
        var text = new Literal(Line(s, 3).ToArray());
        RuleAction action = s.Text(2) switch
        {
            "status" when s.Integer(4) is >= 100 and <= 999 and var status => new StatusAction((int)status, text),
            "status" => throw new LuaException("a status is between 100 and 999"),
            "header" or "value" => new ReplaceHeaderAction(s.Text(4),
                ByteRegex.Create(s.Text(5), ignoreCase: false, capture: true, out string error)
                ?? throw new LuaException(error), text, values: s.Text(2) == "value"),
            var part => new LineAction(Enum.Parse<LinePart>(part, ignoreCase: true), null, text),
        };
        return s.Push(action.Run(RulesOf(call)) == RuleResult.Continue);
    }

    /// <summary>Arguments: status, reason, body. Its headers are added as those of the response.</summary>
    private static int BeginReply(LuaCall call, LuaStack s)
    {
        var run = RulesOf(call);
        var (response, status) = (run.Scope.Response, (int)s.Integer(1));
        byte* reason = Keep(call, Line(s, 2)), body = Keep(call, s.Bytes(3));
        response.Clear();
        (response.Present, response.Minor, response.Status) = (true, 1, status);
        response.SetReason(reason, s.Bytes(2).Length);
        response.SetBody(body, s.Bytes(3).Length, complete: true);
        (run.ReplyWritten, run.ReplyStatus, run.ReplyCause) = (true, status, 'L');
        return 0;
    }

    /// <summary>Arguments: a setting of the stream, and its number.</summary>
    private static int Adjust(LuaCall call, LuaStack s)
    {
        const int Class = PriorityAction.MaxClass, Offset = PriorityAction.MaxOffset;
        var (run, number) = (RulesOf(call), s.Integer(2));
        _ = s.Text(1) switch
        {
            "loglevel" => run.Stream.LogLevel = number is >= 0 and <= 7 ? (int)number : StreamRules.Silent,
            "priority_class" => run.Stream.PriorityClass = (int)Math.Clamp(number, -Class, Class),
            "priority_offset" => run.Stream.PriorityOffset = (int)Math.Clamp(number, -Offset, Offset),
            "tos" or "fc_tos" => run.Tos = (byte)number,
            _ => run.Mark = (uint)number,
        };
        return 0;
    }

    private static SampleScope TcpOf(LuaCall call) => SampleNatives.StreamOf(call) is { Http: false } scope ? scope
        : throw new LuaException("Cannot manipulate HAProxy channels in HTTP mode.");

    /// <summary>Gives the bytes, for how many ms more may come (or false), and the buffer's size.</summary>
    private static int ReadBuffer(LuaCall call, LuaStack s)
    {
        var (scope, isResponse) = (TcpOf(call), s.IsTrue(1));
        _ = s.Push(isResponse ? new ReadOnlySpan<byte>(scope.ResponseBytes, scope.ResponseLength)
            : new(scope.RequestBytes, scope.RequestLength));
        _ = call.Run is { } run && !scope.Final && isResponse == scope.IsResponse
            ? s.Push(run.Stream.Cursor.InspectUntil - scope.Now) : s.Push(false);
        return 2 + s.Push(scope.BufferSize);
    }

    private static int ReplaceBuffer(LuaCall call, LuaStack s)
    {
        var scope = TcpOf(call);
        var bytes = s.Bytes(2);
        if (s.IsTrue(1) != RulesOf(call).Scope.IsResponse)
        {
            throw new LuaException("a rule can change only its own direction");
        }

        if (bytes.Length > scope.BufferSize)
        {
            return s.Push(false);
        }

        if (scope.IsResponse)
        {
            scope.ResponseBytes = Keep(call, bytes);
            scope.ResponseLength = bytes.Length;
        }
        else
        {
            scope.RequestBytes = Keep(call, bytes);
            scope.RequestLength = bytes.Length;
        }

        return s.Push(true);
    }

    private static int SendToClient(LuaCall call, LuaStack s)
    {
        _ = TcpOf(call);
        RulesOf(call).Hints.Add(s.Bytes(1).ToArray());
        return s.Push(s.Bytes(1).Length);
    }
}
