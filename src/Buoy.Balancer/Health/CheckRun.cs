using Buoy.Balancer.Language;

namespace Buoy.Balancer.Health;

/// <summary>
/// One run of a check's script (configuration manual 4.2 <c>tcp-check</c>, <c>http-check</c>). It does no I/O: the
/// caller reports each event on the connection, and gets the next action in return.
/// <code>
///   Begin ─▶ Connect ─▶ OnConnected ─▶ Send ─▶ OnSent ─▶ Read ─▶ OnData … OnClosed ─▶ the next step, or Done
///                └ OnConnectFailed, OnExpired at any time ─▶ Done
/// </code>
/// </summary>
/// <param name="script">The steps.</param>
/// <param name="stopped">
/// Whether the server is down. A 404 then fails the check even with <c>disable-on-404</c>.
/// </param>
/// <param name="state">The value of X-Haproxy-Server-State.</param>
public sealed partial class CheckRun(CheckScript script, bool stopped, Func<string> state) : IDisposable
{
    /// <summary>The maximum length of a report's text. A longer text is truncated.</summary>
    public const int MaxInfo = 127;

    private readonly CheckBuffer _data = new(script.BufferSize);
    private int _at = -1;
    private bool _connected;

    /// <summary>Whether a TLS handshake is in progress, and whether one has succeeded.</summary>
    private bool _isHandshaking, _encrypted;
    private bool _closed;
    private HttpCheckReply? _http;
    private CheckExpect? _passed;

    /// <summary>The text that a built-in protocol's parser has returned for a good reply.</summary>
    private string _note = "";

    /// <summary>The code of the last reply.</summary>
    private int _code;

    /// <summary>Evaluates expressions and log-formats. Null if the script has none, and in tests.</summary>
    internal CheckSamples? Samples { get; init; }

    private CheckStep? Current
    {
        get
        {
            if (_at >= 0 && _at < script.Steps.Count)
            {
                return script.Steps[_at];
            }

            return null;
        }
    }

    /// <summary>
    /// Returns the Host header without its port. Returns null if there is none, or if the script has a connect rule.
    /// </summary>
    public string? Host()
    {
        var send = script.ImplicitConnect ? script.Steps.OfType<CheckHttpSend>().FirstOrDefault() : null;
        var header = send?.Headers.FirstOrDefault(
            static h => h.Name.Equals("host", StringComparison.OrdinalIgnoreCase)).Value;
        if (header?.Evaluate(Samples).Split(':')[0] is not { Length: > 0 } host)
        {
            return null;
        }

        return host;
    }

    /// <summary>Nothing is sent or expected on the connection that is being opened.</summary>
    public bool OnlyConnects => script.Steps.Skip(_at + 1).TakeWhile(static s => s is not CheckConnect)
        .All(static s => s is not (CheckSend or CheckHttpSend or CheckExpect));

    /// <summary>Returns the first action.</summary>
    public CheckEffect Begin() => script.ImplicitConnect ? new(CheckAction.Connect) : Next();

    /// <inheritdoc/>
    public void Dispose()
    {
        Samples?.Dispose();
        _data.Dispose();
    }

    /// <summary>Called when the connection is open.</summary>
    public CheckEffect OnConnected()
    {
        _connected = true;
        _encrypted = _isHandshaking;
        _isHandshaking = false;
        _closed = false;
        _data.Clear();
        _http = null;
        return Next();
    }

    /// <summary>
    /// Called when TCP has connected and a TLS handshake begins. <see cref="OnConnected"/> is called when the handshake
    /// is done.
    /// </summary>
    public void OnHandshake() => _isHandshaking = true;

    /// <summary>Called when the TLS handshake has failed.</summary>
    public CheckEffect OnHandshakeFailed(string error) => Fail(CheckStatus.L6Response, 0, error + Place());

    /// <summary>Called with the system's error message when the connection could not be opened.</summary>
    /// <param name="local">
    /// True if the local system refused to connect to a Unix socket, so that the server was never reached.
    /// </param>
    public CheckEffect OnConnectFailed(string error, bool local = false) =>
        Fail(local ? CheckStatus.SocketError : CheckStatus.L4Connect, 0, error + Place());

    /// <summary>Called when an intermediate proxy has failed to connect.</summary>
    public CheckEffect OnProxyFailed(string error) => Fail(CheckStatus.SocketError, 0, error);

    /// <summary>Called when all bytes of the last <see cref="CheckAction.Send"/> have been sent.</summary>
    public CheckEffect OnSent()
    {
        _data.Clear();
        _http = null;
        return Next();
    }

    /// <summary>Called when bytes have been received.</summary>
    public CheckEffect OnData(ReadOnlySpan<byte> data)
    {
        _data.Add(data);
        if (Current is CheckExpect e)
        {
            return MatchExpect(e);
        }

        if (script.PassesInSilence)
        {
            return Passed();
        }

        return new(CheckAction.Read);
    }

    /// <summary>
    /// Called when the connection has closed, with the system's error message, or with null for a clean close.
    /// </summary>
    public CheckEffect OnClosed(string? error)
    {
        _closed = true;
        if (error is not null && (_data.Count == 0 || Current is not CheckExpect))
        {
            return Fail(CheckStatus.SocketError, 0, error + Place());
        }

        if (Current is CheckExpect e)
        {
            return MatchExpect(e);
        }

        if (script.PassesInSilence)
        {
            return Passed();
        }

        return new(CheckAction.Read);
    }

    /// <summary>Called when the check has timed out.</summary>
    public CheckEffect OnExpired()
    {
        if (script.PassesInSilence && _connected)
        {
            return Passed();
        }

        if (_isHandshaking)
        {
            return Fail(CheckStatus.L6Timeout, 0, Place());
        }

        if (!_connected || Current is CheckConnect)
        {
            return Fail(CheckStatus.L4Timeout, 0, Place());
        }

        return Fail((Current as CheckExpect)?.TimeoutStatus ?? CheckStatus.L7Timeout, 0, Place());
    }

    private CheckEffect Next()
    {
        while (++_at < script.Steps.Count)
        {
            if (Run(script.Steps[_at]) is { } effect)
            {
                return effect;
            }
        }

        return script.PassesInSilence ? new(CheckAction.Read) : Passed();
    }

    /// <summary>Returns null if the rule needs no action, so that the next one follows at once.</summary>
    private CheckEffect? Run(CheckStep step) => step switch
    {
        CheckConnect c => Connect(c),
        CheckSetVariable set => SetVariable(set),
        CheckUnsetVariable unset => UnsetVariable(unset),
        CheckSend { Text: { } text } s => SendEvaluated(text, s.Hexadecimal),
        CheckSend s when s.Data.Length > 0 || script.PassesInSilence => new CheckEffect(CheckAction.Send, Data: s.Data),
        CheckHttpSend h => new CheckEffect(CheckAction.Send,
            Data: HttpCheckRequest.Build(h, script.SendState ? state() : null, Samples, script.HeaderCase)),
        CheckExpect e => MatchExpect(e),
        CheckSend or CheckComment => null,
    };

    private CheckEffect Connect(CheckConnect rule)
    {
        _connected = false;
        _isHandshaking = false;
        _encrypted = false;
        return new(CheckAction.Connect, WithEvaluatedPort(rule));
    }

    private CheckEffect? SetVariable(CheckSetVariable rule)
    {
        UpdateSamples();
        Samples?.Set(rule);
        return null;
    }

    private CheckEffect? UnsetVariable(CheckUnsetVariable rule)
    {
        Samples?.Unset(rule.Name);
        return null;
    }

    private CheckEffect? SendEvaluated(CheckText text, bool hexadecimal)
    {
        if (EvaluateBytes(text, hexadecimal) is not { } made)
        {
            return Fail(CheckStatus.L7Response, 0, HaproxyTexts.SendFormatFailed(Number));
        }

        return made.Length > 0 ? new CheckEffect(CheckAction.Send, Data: made) : null;
    }

    /// <summary>
    /// Evaluates the rule's port expression, if it has one. If that gives nothing or 0, the server's port is used.
    /// </summary>
    private CheckConnect WithEvaluatedPort(CheckConnect rule)
    {
        if (rule.PortExpression is not { } expression)
        {
            return rule;
        }

        int port = (int)((Samples?.Number(expression) ?? 0) & ushort.MaxValue);
        return rule with { Port = port > 0 ? port : null };
    }

    /// <summary>Evaluates a text to bytes. Returns null if it should be hexadecimal digits and is not.</summary>
    private byte[]? EvaluateBytes(CheckText text, bool hexadecimal)
    {
        UpdateSamples();
        string made = text.Evaluate(Samples);
        return hexadecimal ? ByteText.Hex(made, out _) : ByteText.Bytes(made);
    }

    /// <summary>Lets expressions see what was received up to now.</summary>
    private void UpdateSamples() => Samples?.Received(_data.Memory.Span, _http);

    /// <summary>Returns the code to report: the value of <c>status-code</c>, or else the reply's code.</summary>
    private int Code(CheckExpect e)
    {
        if (e.CodeExpression is { } expression && Samples is not null)
        {
            UpdateSamples();
            _code = (int)(Samples.Number(expression) ?? _code);
        }

        return _code;
    }

    /// <summary>
    /// Evaluates an expect rule's <c>on-success</c> or <c>on-error</c> text. Returns null if the rule has none.
    /// </summary>
    private string? ExpectText(CheckText? text)
    {
        if (text?.Format is not null)
        {
            UpdateSamples();
        }

        return text?.Evaluate(Samples);
    }

    private CheckEffect Passed()
    {
        bool talked = !script.PassesInSilence && script.Steps.Any(s => s is CheckSend or CheckHttpSend or CheckExpect);
        var lastStep = script.Steps.Count > 0 ? script.Steps[^1] : null;
        var last = ReferenceEquals(_passed, lastStep) ? _passed : null;
        CheckStatus status;
        if (talked)
        {
            status = last?.OkStatus ?? CheckStatus.L7Ok;
        }
        else
        {
            status = _encrypted ? CheckStatus.L6Ok : CheckStatus.L4Ok;
        }

        bool hasTcpRules = script.Flavor == CheckFlavor.TcpRules
            && script.Steps.Any(s => s is CheckConnect or CheckSend or CheckExpect);
        string info;
        if (last is { CodeInReply: true })
        {
            info = FirstLine(last.ErrorTextAt ?? 0);
        }
        else
        {
            info = ExpectText(last?.OnSuccess) ?? (hasTcpRules ? "(tcp-check)" : _note);
        }

        return Done(new CheckReport(status, last is null ? _code : Code(last), Cut(info)));
    }

    private CheckEffect Fail(CheckStatus status, int code, string info) =>
        Done(new CheckReport(status, code, Cut(info)));

    private CheckEffect Done(CheckReport report)
    {
        _at = script.Steps.Count;
        return new(CheckAction.Done, Report: report);
    }

    private CheckEffect MatchExpect(CheckExpect e)
    {
        if (_closed && _data.Count == 0 && script.Flavor != CheckFlavor.Http)
        {
            string comment = Comment(e) is { } c ? $" comment: '{c}'" : "";
            return Fail(e.ErrorStatus ?? CheckStatus.L7Response, 0,
                HaproxyTexts.EmptyResponse(Number, comment));
        }

        var bytes = _data.Memory.Span;
        switch (e.Match)
        {
            case CheckMatch.MysqlGreeting or CheckMatch.MysqlReply:
                return After(e, BuiltInReplies.Mysql(bytes, _closed, e.Match == CheckMatch.MysqlReply));
            case CheckMatch.Ldap:
                return After(e, BuiltInReplies.Ldap(bytes, _closed));
            case CheckMatch.Spop:
                return After(e, SpopReply.Read(bytes, _closed, script.BufferSize));
            case CheckMatch.Agent:
                return Agent(bytes);
            case CheckMatch.Anything:
                return Pass(e);
            default:
                return script.Flavor == CheckFlavor.Http ? MatchHttp(e) : MatchTcp(e, bytes);
        }
    }

    private CheckEffect Pass(CheckExpect e)
    {
        _passed = e;
        return Next();
    }

    private CheckEffect After(CheckExpect e, CheckReport? report)
    {
        if (report is null)
        {
            return new(CheckAction.Read);
        }

        if (report.Status != CheckStatus.L7Ok)
        {
            return Fail(report.Status, report.Code, report.Info);
        }

        if (report.Info.Length > 0)
        {
            _note = report.Info;
        }

        return Pass(e);
    }

    private CheckEffect Agent(ReadOnlySpan<byte> bytes)
    {
        int end = bytes.IndexOfAny((byte)'\n', (byte)'\r');
        if (end < 0 && !_closed && _data.Count < script.BufferSize)
        {
            return new(CheckAction.Read);
        }

        if (end < 0)
        {
            return Done(new CheckReport(CheckStatus.L7Timeout, 0, "Ignoring incomplete line from agent"));
        }

        var reply = AgentReply.Read(ByteText.Of(bytes[..end]));
        return Done(new CheckReport(reply.Status, 0, Cut(reply.Info)) { Agent = reply });
    }

    private int Number => _at + 1;

    /// <summary>
    /// Returns the " at step …" part of a message. It is empty unless the script consists of tcp-check rules.
    /// </summary>
    private string Place()
    {
        if (script.Flavor != CheckFlavor.TcpRules)
        {
            return "";
        }

        if (_at < 0)
        {
            return HaproxyTexts.AtFirstConnect;
        }

        string what = Current switch
        {
            CheckConnect { Port: { } port } => FormattableString.Invariant($"connect port {port}"),
            CheckConnect => "connect",
            CheckSend => "send",
            CheckExpect { Match: CheckMatch.String, PatternText: not null } => "expect log-format string",
            CheckExpect { Match: CheckMatch.Binary, PatternText: not null } => "expect log-format binary",
            CheckExpect { Match: CheckMatch.String } e => $"expect string '{e.Text}'",
            CheckExpect { Match: CheckMatch.Binary } => "expect binary ''",
            CheckExpect { Match: CheckMatch.BinaryRegex } => "expect binary regex",
            CheckExpect { Match: CheckMatch.Regex } => "expect regex",
            _ => "expect",
        };
        string comment = Current is { } step && Comment(step) is { } c ? $" comment: '{c}'" : "";
        return FormattableString.Invariant($" at step {Number} of tcp-check ({what}){comment}");
    }

    /// <summary>Returns a step's own comment, or else that of a <c>comment</c> rule just before it.</summary>
    private string? Comment(CheckStep step) => step.Comment
        ?? (_at > 0 && _at < script.Steps.Count && script.Steps[_at - 1] is CheckComment before
            ? before.Comment : null);

    private string WithComment(string info, CheckExpect e) => Comment(e) is { } c ? $"{info} comment: {c}" : info;

    /// <summary>The reply from a position to the end of its line, or to the first NUL.</summary>
    private string FirstLine(int from)
    {
        if (from >= _data.Count)
        {
            return "";
        }

        string text = ByteText.Of(_data.Memory.Span[from..Math.Min(_data.Count, from + MaxInfo)]);
        int end = text.AsSpan().IndexOfAny('\r', '\n', '\0');
        return end < 0 ? text : text[..end];
    }

    private static int LeadingNumber(ReadOnlySpan<byte> bytes)
    {
        int n = 0;
        for (int i = 0; i < bytes.Length && i < 3 && bytes[i] is >= (byte)'0' and <= (byte)'9'; i++)
        {
            n = (n * 10) + bytes[i] - '0';
        }

        return n;
    }

    /// <summary>Truncates the text to the length that HAProxy keeps.</summary>
    private static string Cut(string info) => info.Length > MaxInfo ? info[..MaxInfo] : info;
}
