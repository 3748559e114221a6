using System.Text.RegularExpressions;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Health;

/// <summary>The origin of a check's script, which determines the wording of its messages.</summary>
public enum CheckFlavor
{
    /// <summary>No check option: the check only connects.</summary>
    Plain,

    /// <summary><c>option tcp-check</c>, whose messages name the step.</summary>
    TcpRules,
    Http,
    BuiltIn,
    Agent,
}

/// <summary>A check as a sequence of steps. Every kind of check except external-check is translated into one.</summary>
public sealed record CheckScript(CheckFlavor Flavor, IReadOnlyList<CheckStep> Steps)
{
    /// <summary>http-check disable-on-404.</summary>
    public bool DisableOn404 { get; init; }

    /// <summary>http-check send-state.</summary>
    public bool SendState { get; init; }

    /// <summary>A UDP check that expects nothing: it waits for an ICMP error, and passes without one.</summary>
    public bool PassesInSilence { get; init; }

    /// <summary>The maximum number of bytes of a reply that are examined.</summary>
    public int BufferSize { get; init; } = 16384;

    /// <summary>tune.http.maxhdr.</summary>
    public int MaxHeaders { get; init; }

    /// <summary>Whether header names may contain blanks.</summary>
    public bool IsRelaxed { get; init; }

    /// <summary>The <c>h1-case-adjust</c> names, or null if the backend does not apply them.</summary>
    public IReadOnlyDictionary<string, string>? HeaderCase { get; init; }

    /// <summary>Whether the script has no connect rule, so that the server line determines the connection.</summary>
    public bool ImplicitConnect => !Steps.Any(s => s is CheckConnect);

    /// <summary>Whether the script has variables, expressions or log-formats that are evaluated at run time.</summary>
    public bool Evaluates { get; } = Steps.Any(s => s switch
    {
        CheckSetVariable or CheckUnsetVariable => true,
        CheckConnect c => c.PortExpression is not null,
        CheckSend send => send.Text is not null,
        CheckHttpSend http => http.Uri?.Format is not null || http.Body?.Format is not null
            || http.Headers.Any(h => h.Value.Format is not null),
        CheckExpect expect => HasExpressions(expect),
        CheckComment => false,
    });

    private static bool HasExpressions(CheckExpect e)
    {
        bool hasMessageFormat = e.OnSuccess?.Format is not null || e.OnError?.Format is not null;
        bool hasHeaderFormat = e.Name?.Text.Format is not null || e.Value?.Text.Format is not null;
        return e.PatternText is not null || e.CodeExpression is not null || hasMessageFormat || hasHeaderFormat;
    }

    /// <summary>The script of a backend.</summary>
    public static CheckScript Of(ICheckedSection section, int bufferSize, int maxHeaders = 101)
    {
        var r = section.CheckRules;
        return section.Check switch
        {
            CheckKind.Tcp when section.HasUdpChecks && !r.Tcp.Any(static s => s is CheckExpect) =>
                new(CheckFlavor.Plain, r.Tcp.Any(static s => s is CheckSend) ? r.Tcp : [.. r.Tcp, new CheckSend([])])
                {
                    PassesInSilence = true,
                },
            CheckKind.Tcp when section.TcpCheckOption => new(CheckFlavor.TcpRules, r.Tcp) { BufferSize = bufferSize },
            CheckKind.Http => new(CheckFlavor.Http, HttpSteps(section.HttpCheck, r.Http))
            {
                DisableOn404 = r.DisableOn404, SendState = r.SendState, BufferSize = bufferSize,
                MaxHeaders = maxHeaders, IsRelaxed = section.AcceptsInvalidResponses,
            },
            CheckKind.SslHello => new(CheckFlavor.BuiltIn, SslHello()),
            CheckKind.Mysql => new(CheckFlavor.BuiltIn, Mysql(r.User, r.Pre41)),
            CheckKind.Pgsql => new(CheckFlavor.BuiltIn, Pgsql(r.User ?? "")),
            CheckKind.Redis => new(CheckFlavor.BuiltIn, Redis()),
            CheckKind.Smtp => new(CheckFlavor.BuiltIn, Smtp(r.Hello)),
            CheckKind.Ldap => new(CheckFlavor.BuiltIn, Ldap()),
            CheckKind.Spop =>
                new(CheckFlavor.BuiltIn, [new CheckSend(SpopReply.Hello(bufferSize)), new CheckExpect(CheckMatch.Spop)])
                {
                    BufferSize = bufferSize,
                },
            _ => new(CheckFlavor.Plain, []),
        };
    }

    /// <summary>Returns the script of an agent check, which sends the bytes and then reads one line.</summary>
    public static CheckScript OfAgent(byte[] send) =>
        new(CheckFlavor.Agent, [new CheckSend(send), new CheckExpect(CheckMatch.Agent)]);

    /// <summary>
    /// Completes the http-check rules. It inserts the request of <c>option httpchk</c>, if there is one, and expects a
    /// status from 200 to 399 if no expect rule follows the last send.
    /// </summary>
    private static List<CheckStep> HttpSteps(HttpCheckConfig? option, IReadOnlyList<CheckStep> rules)
    {
        var steps = rules.ToList();
        if (option is not null)
        {
            // The request goes directly after the first connect rule, so that a comment rule stays next to its expect
            // rule.
            int connect = steps.FindIndex(s => s is CheckConnect);
            steps.Insert(connect + 1, new CheckHttpSend
            {
                Method = option.Method, Uri = new CheckText(option.Uri), Version = option.Version,
                Headers = option.Headers,
                Body = option.Body,
            });
        }

        if (steps.FindLastIndex(s => s is CheckExpect) <= steps.FindLastIndex(s => s is CheckHttpSend))
        {
            steps.Add(new CheckExpect(CheckMatch.Status) { Codes = [(200, 399)] });
        }

        return steps;
    }

    private static CheckExpect Pattern(string regex) => new(CheckMatch.Regex) { Regex = BuiltIn(regex) };

    /// <summary>
    /// Uses .NET's regular expressions, so that a configuration that has none of its own does not need PCRE2.
    /// </summary>
    private static CheckPattern BuiltIn(string pattern)
    {
        var regex = new Regex(pattern, RegexOptions.CultureInvariant);
        return text => regex.IsMatch(ByteText.Of(text));
    }

    /// <summary>
    /// <c>option ssl-hello-chk</c> sends an SSLv3 ClientHello. A handshake message or an alert passes the check.
    /// </summary>
    private static CheckStep[] SslHello()
    {
        byte[] random = [0, 0, 0, 0, .. "HAPROXYSSLCHK\nHAPROXYSSLCHK\n"u8];
        var suites = new List<byte>();
        for (int suite = 1; suite <= 0x3A; suite++)
        {
            if (suite is <= 0x1B or >= 0x2F)
            {
                suites.AddRange([0, (byte)suite]);
            }
        }

        byte[] body = [3, 0, .. random, 0, 0, (byte)suites.Count, .. suites, 1, 0];
        byte[] hello = [0x16, 3, 0, 0, (byte)(body.Length + 4), 1, 0, 0, (byte)body.Length, .. body];
        return
        [
            new CheckSend(hello),
            Pattern("^[\x15\x16]") with
            {
                MinRecv = 5, OkStatus = CheckStatus.L6Ok, ErrorStatus = CheckStatus.L6Response,
                TimeoutStatus = CheckStatus.L6Timeout,
            },
        ];
    }

    /// <summary>
    /// <c>option mysql-check</c> expects the greeting. With a user, it also logs in and expects the response.
    /// </summary>
    private static CheckStep[] Mysql(string? user, bool pre41)
    {
        var connect = new CheckConnect { Default = true, Linger = true };
        if (user is null)
        {
            return [connect, new CheckExpect(CheckMatch.MysqlGreeting)];
        }

        byte[] name = [.. ByteText.Bytes(user), 0];
        byte[] login = pre41 ? [0, 0x80, 0, 0, 1, .. name, 0]
            : [0, 0x82, 0, 0, 0, 0x80, 0, 1, 0x21, .. new byte[23], .. name, 0, 0];
        if (!pre41)
        {
            login = login[..^1];
        }

        byte[] packet = [(byte)login.Length, (byte)(login.Length >> 8), 0, 1, .. login, 1, 0, 0, 0, 1];
        return
        [
            connect, new CheckSend(packet), new CheckExpect(CheckMatch.MysqlGreeting),
            new CheckExpect(CheckMatch.MysqlReply),
        ];
    }

    /// <summary>
    /// <c>option pgsql-check</c> sends a StartupMessage. An authentication request passes the check, and an error fails
    /// it.
    /// </summary>
    private static CheckStep[] Pgsql(string user)
    {
        byte[] parameters = [.. "user\0"u8, .. ByteText.Bytes(user), 0, 0];
        int length = 8 + parameters.Length;
        return
        [
            new CheckConnect { Default = true, Linger = true },
            new CheckSend([0, 0, (byte)(length >> 8), (byte)length, 0, 3, 0, 0, .. parameters]),
            Pattern("^E") with { Inverse = true, MinRecv = 5, ErrorStatus = CheckStatus.L7Response, ErrorTextAt = 6 },
            Pattern("^R\0\0\0") with
            {
                MinRecv = 9, ErrorStatus = CheckStatus.L7Status, OnSuccess = new CheckText("PostgreSQL server is ok"),
                OnError = new CheckText("PostgreSQL unknown error"),
            },
        ];
    }

    /// <summary>option redis-check.</summary>
    private static CheckStep[] Redis() =>
    [
        new CheckSend("*1\r\n$4\r\nPING\r\n"u8.ToArray()),
        new CheckExpect(CheckMatch.String)
        {
            Pattern = "+PONG\r\n"u8.ToArray(), Text = "+PONG\r\n", ErrorStatus = CheckStatus.L7Status,
            OnSuccess = new CheckText("Redis server is ok"), ErrorTextAt = 0,
        },
    ];

    /// <summary>option smtpchk: greeting, HELO, QUIT.</summary>
    private static CheckStep[] Smtp(string hello)
    {
        var good = new CheckExpect(CheckMatch.Regex)
        {
            MinRecv = 4, ErrorStatus = CheckStatus.L7Status, CodeInReply = true, ErrorTextAt = 4,
        };
        return
        [
            new CheckConnect { Default = true, Linger = true },
            Pattern("^[0-9]{3}[ \r]") with { MinRecv = 4, ErrorTextAt = 0, ErrorStatus = CheckStatus.L7Response },
            good with { Regex = BuiltIn("^2[0-9]{2}[ \r]") },
            new CheckSend(ByteText.Bytes(hello + "\r\n")),
            good with { Regex = BuiltIn("^(2[0-9]{2}-.*\r\n)*2[0-9]{2}[ \r]"),
                MinRecv = -1 },
            new CheckSend("QUIT\r\n"u8.ToArray()),
            good with { Regex = BuiltIn("^2[0-9]{2}[- \r]") },
        ];
    }

    /// <summary>option ldap-check: an anonymous LDAPv3 bind.</summary>
    private static CheckStep[] Ldap() =>
    [
        new CheckSend([0x30, 0x0C, 2, 1, 1, 0x60, 7, 2, 1, 3, 4, 0, 0x80, 0]), new CheckExpect(CheckMatch.Ldap),
    ];
}
