using System.Buffers;
using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;
using Buoy.Http;
using Buoy.Linux;
using static Buoy.Linux.LuaLibrary;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// The native functions with which api/txn.lua reads and changes HTTP messages and buffers. For most, the first
/// argument is true for the response and false for the request.
/// </summary>
internal static unsafe class MessageNatives
{
    private const string BadLine = "a line break or a NUL is not allowed in HTTP headers";
    private static readonly SearchValues<byte> LineEnds = SearchValues.Create("\r\n\0"u8);
    private static readonly SearchValues<byte> Token =
        SearchValues.Create("!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"u8);

    public static readonly (string, LuaNative)[] All =
    [
        ("is_http", static (call, s) => s.Push(SampleNatives.StreamOf(call).Http)),
        ("headers", Headers),
        ("add_header", AddHeader),
        ("del_header", DeleteHeader),
        ("rewrite", Rewrite),
        ("reply", WriteReply),
        ("input", MeasureInput),
        ("adjust", Adjust),
        ("buffer", ReadBuffer),
        ("set_buffer", ReplaceBuffer),
        ("send", SendToClient),
    ];

    private static RuleRun RulesOf(LuaCall call) =>
        call.Run ?? throw new LuaFaultException("only an action can do that");

    private static HttpMessage MessageOf(LuaCall call, LuaStack s)
    {
        var message = s.IsTrue(1) ? SampleNatives.StreamOf(call).Response : SampleNatives.StreamOf(call).Request;
        if (message is not { Present: true })
        {
            throw new LuaException($"the HTTP {(s.IsTrue(1) ? "response" : "request")} is not available here");
        }

        return message;
    }

    private static ReadOnlySpan<byte> Line(LuaStack s, int at)
    {
        var text = s.Bytes(at);
        if (!text.ContainsAny(LineEnds))
        {
            return text;
        }

        throw new LuaFaultException(BadLine);
    }

    /// <summary>
    /// Copies the bytes to memory that lasts for the request. The scope's memory does not do for a Lua fetch: it is
    /// released when the expression has been evaluated.
    /// </summary>
    private static byte* Keep(LuaCall call, ReadOnlySpan<byte> bytes)
    {
        byte* copy = call.Run is { } run ? run.Keep(bytes) : (byte*)SampleNatives.TransactionOf(call).Keep(bytes);
        if (copy == null)
        {
            throw new LuaFaultException("a rule's memory is used up");
        }

        return copy;
    }

    /// <summary>Pushes a table that maps each header name to a table of its values, indexed from 0.</summary>
    private static int Headers(LuaCall call, LuaStack s)
    {
        var message = MessageOf(call, s);
        var l = s.Handle;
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

    /// <summary>
    /// Arguments after the first: the name, the value, and whether it replaces headers of the same name.
    /// </summary>
    private static int AddHeader(LuaCall call, LuaStack s)
    {
        var message = MessageOf(call, s);
        ReadOnlySpan<byte> name = s.Bytes(2), value = s.Bytes(3);
        if (value.ContainsAny(LineEnds))
        {
            throw new LuaException(BadLine);
        }

        if (s.IsTrue(4))
        {
            _ = DeleteHeader(call, s);
        }

        // HAProxy too leaves out a header for which the buffer has no room.
        if (message.HeadSize() + name.Length + value.Length > call.Scope!.BufferSize)
        {
            return s.Push(false);
        }

        bool changesUri = Add(call, message, name, value) == KnownField.Host && !s.IsTrue(1)
            && message.UriBytes is not [(byte)'/', ..];
        if (!changesUri || HeaderNames.FollowHost(RulesOf(call), value))
        {
            return s.Push(true);
        }

        throw new LuaFaultException("there is no room for the new URI");
    }

    private static KnownField Add(LuaCall call, HttpMessage message, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        byte* lower = Keep(call, name);
        _ = Ascii.ToLowerInPlace(new Span<byte>(lower, name.Length), out _);

        // Rules see a header with an invalid name. It is not sent, because its receiver would read another name.
        bool isInvalidName = name.IsEmpty || name.ContainsAnyExcept(Token);
        var known = isInvalidName ? KnownField.Dropped : HeaderNames.Known(ByteText.Of(new(lower, name.Length)));
        if (message.HeadSize() + name.Length + value.Length + HeaderRewriter.Reserve < call.Scope!.BufferSize
            && message.Add(lower, name.Length, Keep(call, value), value.Length, known))
        {
            return known;
        }

        throw new LuaFaultException($"there is no room for the header '{ByteText.Of(name)}'");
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
        public int Write(SampleScope scope, byte* into, int capacity)
        {
            if (!text.AsSpan().TryCopyTo(new(into, capacity)))
            {
                throw new LuaFaultException($"the text is longer than {capacity} bytes");
            }

            return text.Length;
        }
    }

    /// <summary>
    /// Arguments after the first: the part to rewrite, its new text, and then either a status code or a header's name
    /// and a regular expression.
    /// </summary>
    private static int Rewrite(LuaCall call, LuaStack s)
    {
        _ = MessageOf(call, s);
        if (s.Bytes(3).Length > call.Scope!.BufferSize)
        {
            return s.Push(false);
        }

        var text = new Literal(Line(s, 3).ToArray());
        RuleAction action = s.Text(2) switch
        {
            "status" => new StatusAction(StatusAt(s, 4), text),
            "header" or "value" => new ReplaceHeaderAction(s.Text(4),
                call.State.Regexes.Find(s.Text(5), ignoreCase: false, out string error)
                ?? throw new LuaException(error), text, values: s.Text(2) == "value"),
            var part => new RequestLineAction(Enum.Parse<LinePart>(part, ignoreCase: true), null, text),
        };
        if (action.Run(RulesOf(call)) != RuleResult.Continue)
        {
            throw new LuaFaultException($"there is no room for the new {s.Text(2)}");
        }

        return s.Push(true);
    }

    private static int StatusAt(LuaStack s, int at)
    {
        long status = s.Integer(at);
        if (status is < 100 or > 999)
        {
            throw new LuaFaultException("a status is between 100 and 999");
        }

        return (int)status;
    }

    /// <summary>Arguments: status, reason, body, and then the name and the value of each header.</summary>
    private static int WriteReply(LuaCall call, LuaStack s)
    {
        var run = call.Run ?? throw new LuaException("only an action can reply");
        var response = run.Scope.Response;
        int status = StatusAt(s, 1);
        byte* reason = Keep(call, Line(s, 2)), body = Keep(call, s.Bytes(3));
        response.Clear();
        response.Present = true;
        response.Minor = 1;
        response.Status = status;
        response.SetReason(reason, s.Bytes(2).Length);
        response.SetBody(body, s.Bytes(3).Length, complete: true);
        for (int at = 4; at < s.Count; at += 2)
        {
            if (Add(call, response, s.Bytes(at), Line(s, at + 1)) == KnownField.Dropped)
            {
                throw new LuaFaultException($"invalid header name '{s.Text(at)}'");
            }
        }

        run.ReplyWritten = true;
        run.ReplyStatus = status;
        run.ReplyCause = 'L';
        return 0;
    }

    /// <summary>Arguments: the name of a stream setting, and its new numeric value.</summary>
    private static int Adjust(LuaCall call, LuaStack s)
    {
        const int Class = PriorityAction.MaxClass, Offset = PriorityAction.MaxOffset;
        var run = call.Shard?.Streams.Run is { } own && own.Scope == call.Scope ? own : RulesOf(call);
        var stream = run.Scope.Stream!;
        long number = s.Integer(2);
        switch (s.Text(1))
        {
            case "loglevel":
                stream.LogLevel = number is >= 0 and <= 7 ? (int)number : StreamRules.Silent;
                break;
            case "priority_class":
                stream.PriorityClass = (int)Math.Clamp(number, -Class, Class);
                break;
            case "priority_offset":
                stream.PriorityOffset = (int)Math.Clamp(number, -Offset, Offset);
                break;
            case "tos" or "fc_tos":
                run.Tos = (byte)number;
                break;
            default:
                run.Mark = (uint)number;
                break;
        }

        return 0;
    }

    /// <summary>
    /// Pushes the number of bytes in a channel, and the buffer size. Works in both TCP and HTTP mode.
    /// </summary>
    private static int MeasureInput(LuaCall call, LuaStack s)
    {
        // HAProxy reports the size of its internal form of a message, which has a fixed overhead for the start line and
        // no separators between headers.
        const int StartLine = 28, Separators = 4;
        var scope = SampleNatives.StreamOf(call);
        var (m, bytes) = s.IsTrue(1) ? (scope.Response, scope.ResponseLength) : (scope.Request, scope.RequestLength);
        if (!scope.Http)
        {
            return s.Push(bytes) + s.Push(scope.BufferSize);
        }

        var length = m.Present ? StartLine + m.HeadSize() - (Separators * m.Count) + 1 + m.BodyLength : 0;
        return s.Push(length) + s.Push(scope.BufferSize);
    }

    private static SampleScope TcpOf(LuaCall call)
    {
        if (SampleNatives.StreamOf(call) is not { Http: false } scope)
        {
            throw new LuaException("A channel is only for TCP mode. In HTTP mode, use txn.http.");
        }

        return scope;
    }

    /// <summary>
    /// Pushes the buffered bytes, and then the milliseconds left to wait for more, or false if no more can be awaited.
    /// </summary>
    private static int ReadBuffer(LuaCall call, LuaStack s)
    {
        var scope = TcpOf(call);
        bool isResponse = s.IsTrue(1);
        var bytes = isResponse
            ? new ReadOnlySpan<byte>(scope.ResponseBytes, scope.ResponseLength)
            : new ReadOnlySpan<byte>(scope.RequestBytes, scope.RequestLength);
        _ = s.Push(bytes);
        if (call.Run is { } run && !scope.Final && isResponse == scope.IsResponse)
        {
            _ = s.Push(run.Stream.Cursor.InspectUntil - scope.Now);
        }
        else
        {
            _ = s.Push(false);
        }

        return 2;
    }

    private static int ReplaceBuffer(LuaCall call, LuaStack s)
    {
        var scope = TcpOf(call);
        var bytes = s.Bytes(2);
        if (s.IsTrue(1) != RulesOf(call).Scope.IsResponse)
        {
            throw new LuaFaultException("a rule can change only its own direction");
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
