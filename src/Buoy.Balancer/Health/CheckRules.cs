using System.Net;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Health;

/// <summary>The protocol of a health check.</summary>
public enum CheckKind
{
    /// <summary>Connect only, or <c>option tcp-check</c> with its rules.</summary>
    Tcp,
    Http,
    SslHello,
    Mysql,
    Pgsql,
    Redis,
    Smtp,
    Ldap,
    Spop,
    External,
}

/// <summary>option httpchk METHOD URI VERSION.</summary>
public sealed record HttpCheckConfig(string Method, string Uri, string Version)
{
    /// <summary>Headers given in the legacy syntax, appended to the version after \r\n.</summary>
    public IReadOnlyList<(string Name, CheckText Value)> Headers { get; init; } = [];

    /// <summary>A body given in the legacy syntax, after those headers, or null.</summary>
    public CheckText? Body { get; init; }
}

/// <summary>
/// A backend's health check rules, and the arguments of its check options. See also <see cref="CheckKind"/>.
/// </summary>
public sealed record CheckRulesConfig
{
    /// <summary>The <c>tcp-check</c> rules.</summary>
    public IReadOnlyList<CheckStep> Tcp { get; init; } = [];

    /// <summary>The <c>http-check</c> rules.</summary>
    public IReadOnlyList<CheckStep> Http { get; init; } = [];

    /// <summary>http-check disable-on-404.</summary>
    public bool DisableOn404 { get; init; }

    /// <summary>http-check send-state.</summary>
    public bool SendState { get; init; }

    /// <summary>The user of mysql-check and pgsql-check, or null if none is given.</summary>
    public string? User { get; init; }

    /// <summary>mysql-check … pre-41.</summary>
    public bool Pre41 { get; init; }

    /// <summary>smtpchk's command and domain.</summary>
    public string Hello { get; init; } = "HELO localhost";

    /// <summary>external-check command.</summary>
    public string? Command { get; init; }

    /// <summary>external-check path.</summary>
    public string? Path { get; init; }
}

/// <summary>One rule of a check (configuration manual 4.2 <c>tcp-check</c>, <c>http-check</c>).</summary>
public closed record CheckStep
{
    /// <summary>The rule's <c>comment</c> argument, or null.</summary>
    public string? Comment { get; init; }
}

/// <summary><c>tcp-check comment</c>, which gives a comment to the rule that follows it.</summary>
public sealed record CheckComment : CheckStep;

/// <summary><c>set-var</c>, which has an expression, or <c>set-var-fmt</c>, which has a format.</summary>
public sealed record CheckSetVariable : CheckStep
{
    internal VariableName Name { get; init; }

    /// <summary>Conditions such as <c>ifset</c> and <c>ifgt</c>. The variable is set only if all are true.</summary>
    internal IReadOnlyList<string> Conditions { get; init; } = [];

    internal SampleExpression? Expression { get; init; }

    internal CheckText? Value { get; init; }
}

/// <summary>unset-var.</summary>
public sealed record CheckUnsetVariable : CheckStep
{
    internal VariableName Name { get; init; }
}

/// <summary>tcp-check connect.</summary>
public sealed record CheckConnect : CheckStep
{
    /// <summary>The port, or null to use the check's or the server's port.</summary>
    public int? Port { get; init; }

    /// <summary>The expression that gives the port, or null if the port is fixed.</summary>
    internal SampleExpression? PortExpression { get; init; }

    /// <summary>The address, or null to use the check's or the server's address.</summary>
    public IPAddress? Address { get; init; }

    /// <summary>The port written after <see cref="Address"/>. It is used if <see cref="Port"/> is null.</summary>
    public int? AddressPort { get; init; }
    public bool SendProxy { get; init; }

    /// <summary>ssl: the connection is encrypted.</summary>
    public bool Tls { get; init; }

    /// <summary><c>sni</c>. If it is null and <see cref="Default"/> is set, the server line's name is used.</summary>
    public string? ServerName { get; init; }

    /// <summary><c>alpn</c>, or null to use the server line's protocols.</summary>
    public IReadOnlyList<string>? Protocols { get; init; }

    /// <summary><c>proto</c>, or null if the server line or the TLS handshake decides.</summary>
    public string? Protocol { get; init; }

    /// <summary>Whether to connect through the server line's SOCKS4 proxy.</summary>
    public bool ViaSocks4 { get; init; }

    /// <summary>Whether to close the connection cleanly instead of resetting it.</summary>
    public bool Linger { get; init; }

    /// <summary>Whether the server line's settings, such as check-send-proxy, apply.</summary>
    public bool Default { get; init; }
}

/// <summary>tcp-check send, send-binary, send-lf, send-binary-lf.</summary>
public sealed record CheckSend(byte[] Data) : CheckStep
{
    /// <summary>If not null, this log-format text is evaluated and sent instead of <see cref="Data"/>.</summary>
    public CheckText? Text { get; init; }

    /// <summary><see cref="Text"/> evaluates to hexadecimal digits.</summary>
    public bool Hexadecimal { get; init; }
}

/// <summary><c>http-check send</c>. A null method, URI or version defaults to OPTIONS, / or HTTP/1.0.</summary>
public sealed record CheckHttpSend : CheckStep
{
    public string? Method { get; init; }
    public CheckText? Uri { get; init; }
    public string? Version { get; init; }
    public IReadOnlyList<(string Name, CheckText Value)> Headers { get; init; } = [];
    public CheckText? Body { get; init; }
}

/// <summary>The kind of match of an expect rule.</summary>
public enum CheckMatch
{
    String,
    Regex,
    Binary,
    BinaryRegex,
    Status,
    StatusRegex,
    Header,
    FullHeader,

    /// <summary>This and the next four use the parsers of the built-in protocols.</summary>
    MysqlGreeting,
    MysqlReply,
    Ldap,
    Spop,
    Agent,

    /// <summary><c>expect custom</c> without a parser of its own, which always passes.</summary>
    Anything,
}

/// <summary>Returns true if a regular expression matches somewhere in a response.</summary>
public delegate bool CheckPattern(ReadOnlySpan<byte> text);

/// <summary>A pattern for a header's name or value, with its match method.</summary>
/// <param name="Method">str, beg, end, sub, reg.</param>
public sealed record HeaderPattern(string Method, CheckText Text, CheckPattern? Regex)
{
    /// <summary>Returns true if the text matches the evaluated pattern.</summary>
    public bool Matches(string text, string pattern, bool ignoreCase)
    {
        var how = ignoreCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        return Method switch
        {
            "beg" => text.StartsWith(pattern, how),
            "end" => text.EndsWith(pattern, how),
            "sub" => text.Contains(pattern, how),
            "reg" => Regex!(Language.ByteText.Bytes(text)),
            _ => text.Equals(pattern, how),
        };
    }
}

/// <summary>tcp-check expect, http-check expect.</summary>
public sealed record CheckExpect(CheckMatch Match) : CheckStep
{
    /// <summary>Whether the match is negated with "!".</summary>
    public bool Inverse { get; init; }

    /// <summary>The bytes to find, for <c>string</c> and <c>binary</c>.</summary>
    public byte[] Pattern { get; init; } = [];

    /// <summary>
    /// For <c>string-lf</c> and <c>binary-lf</c>: the format that is evaluated in place of <see cref="Pattern"/>. Null
    /// if the pattern is fixed.
    /// </summary>
    public CheckText? PatternText { get; init; }

    /// <summary>The pattern as messages show it.</summary>
    public string Text { get; init; } = "";
    public CheckPattern? Regex { get; init; }

    /// <summary>The ranges of status codes that match.</summary>
    public IReadOnlyList<(int From, int To)> Codes { get; init; } = [];
    public HeaderPattern? Name { get; init; }
    public HeaderPattern? Value { get; init; }

    /// <summary>
    /// <c>min-recv</c>: the bytes to receive before matching. -1 means to match at once, and to wait for more bytes as
    /// long as there is no match.
    /// </summary>
    public int MinRecv { get; init; } = -1;
    public CheckStatus? OkStatus { get; init; }
    public CheckStatus? ErrorStatus { get; init; }
    public CheckStatus? TimeoutStatus { get; init; }
    public CheckText? OnSuccess { get; init; }
    public CheckText? OnError { get; init; }

    /// <summary>
    /// <c>status-code</c>: the expression that gives the reported code, or null to take it from the reply.
    /// </summary>
    internal SampleExpression? CodeExpression { get; init; }

    /// <summary>
    /// For built-in protocols: the reply begins with the code to report, which is followed by the text.
    /// </summary>
    public bool CodeInReply { get; init; }

    /// <summary>For built-in protocols: the offset of the error text in the reply, or null if none is shown.</summary>
    public int? ErrorTextAt { get; init; }
}
