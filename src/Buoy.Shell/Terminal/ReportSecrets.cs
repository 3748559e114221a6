using System.Text;
using System.Text.RegularExpressions;
using Buoy.Linux;

namespace Buoy.Shell.Terminal;

/// <summary>
/// Masks the secrets in a support report. Logs and error messages quote the CIB, haproxy.cfg and corosync.conf, so each
/// pattern applies to every text. A pattern's groups named <c>s</c> are the secret.
/// </summary>
internal static partial class ReportSecrets
{
    private const RegexOptions Lines = RegexOptions.IgnoreCase | RegexOptions.Multiline | RegexOptions.ExplicitCapture;

    /// <summary>A word with its quotes and escapes, or the rest of the line after a quote that is not closed.</summary>
    private const string Word = """(?>("(\\.|[^"\\\n])*"?|'[^'\n]*'?|\\.|[^\s"'])+)""";

    /// <summary>A parameter whose name contains one of these words is treated as a secret.</summary>
    private const string Hint = @"(passw|passphrase|secret|credential|community|authorization|signature|apikey"
        + @"|(access|auth|api|private|license|signing)(key|token)|origin.verify"
        + @"|(?<![a-z])((pass|pwd?|psk|key|token|salt)(?![a-z])|(jwt|auth)(?![\w-])))";

    /// <summary>
    /// Turns a mask given with --mask into a pattern that matches a whole name, or the end of a name after a dash or a
    /// dot.
    /// </summary>
    public static string PatternOf(string mask) => $"(^|[-.])({mask})$";

    /// <param name="masks">Patterns from <see cref="PatternOf"/> for further parameter names to mask.</param>
    public static string Mask(string text, IEnumerable<string> masks)
    {
        string[] names = [.. Parameter().Matches(text).Select(static m => m.Groups["name"].Value).Distinct()];
        HashSet<string> secret =
        [
            .. names.Where(static name => SecretName().IsMatch(name) && !PublicName().IsMatch(name)),
            .. masks.SelectMany(mask => names.Zip(PosixRegex.Match(mask, names)))
                .Where(static n => n.Second is not null).Select(static n => n.First),
        ];
        var found = Parameter().Matches(text).Where(m => secret.Contains(m.Groups["name"].Value))
            .Concat(Setting().Matches(text)).Concat(Rule().Matches(text)).Concat(Credential().Matches(text))
            .Concat(Query().Matches(text)).Concat(CommandArguments(text));
        var masked = new StringBuilder();
        int at = 0;
        foreach (var value in found.Select(static m => m.Groups["s"]).OrderBy(static s => s.Index))
        {
            if (value.Index >= at)
            {
                masked.Append(text, at, value.Index - at).Append("******");
            }

            at = Math.Max(at, value.Index + value.Length);
        }

        return masked.Append(text.AsSpan(at)).ToString();
    }

    /// <summary>
    /// Finds the arguments of configured commands. They are all masked, because each program has its own option for a
    /// password; only the program's name stays.
    /// </summary>
    private static IEnumerable<Match> CommandArguments(string text) =>
        from parameter in Parameter().Matches(text)
        where CommandName().IsMatch(parameter.Groups["name"].Value)
        let command = parameter.Groups["s"]
        let arguments = AfterProgram().Match(text, command.Index, command.Length)
        where arguments.Success
        select arguments;

    [GeneratedRegex("^(OCF_RESKEY_)?(script|on_(active|passive|fault|stop)|announce_command)$")]
    private static partial Regex CommandName();

    [GeneratedRegex(@"^(?>\s*([\w./+-]+(\s+|$))?)(?<s>.+)", RegexOptions.Singleline)]
    private static partial Regex AfterProgram();

    [GeneratedRegex(Hint, Lines)]
    private static partial Regex SecretName();

    /// <summary>
    /// Names in the CIB's status that only look like secrets. A report is of little use without their values.
    /// </summary>
    [GeneratedRegex("^(transition-key|(operation|op)_key)$")]
    private static partial Regex PublicName();

    /// <summary>
    /// Matches an nvpair, a JSON member, or NAME=VALUE. Values are mostly captured by lookahead, because they may
    /// contain further parameters.
    /// </summary>
    [GeneratedRegex("""\bname="(?<name>[^"]+)"(?=[^<>]*?\svalue="(?<s>[^"]*))"""
        + """|\bvalue="(?=(?<s>[^"]*)"[^<>]*?\sname="(?<name>[^"]+))"""
        + """|"(?<name>[\w.-]+)"(?=: *"(?<s>(\\.|[^"\\\n])*))"""
        + """|(?<![\w.-])(?<name>[\w.-]+)=(?="(?<s>(\\.|[^"\\\n])*)|'(?<s>[^'\n]*)"""
        + """|(?<s>([^\s"]|"(?![\s/>]))+))""", Lines)]
    private static partial Regex Parameter();

    /// <summary>Keywords of haproxy.cfg, corosync.conf and command lines that are followed by a secret.</summary>
    [GeneratedRegex(@"\bstats[ \t]+auth[ \t]+[^\n:]*:(?<s>.+)"
        + @"|(\b(password|cluster-secret|dynamic-cookie-key|anonkey|tcp-md5sig|auth_pass)"
        + @"|(?<!\w)-(passwd|token|secret))"
        + $@"[ \t]+(backend[ \t]+\S+[ \t]+)?(?<s>{Word})"
        + @"|\b(pre)?setenv[ \t]+\S+[ \t]+(?<s>.+)"
        + @"|\b(lua-load(-per-thread)?|set ssl tls-key)[ \t]+\S+[ \t]+(?<s>\S.*)"
        + @"|\b(tcp-check[ \t]+send\S*|agent-send|acme-vars|http-check[ \t]+send\b.*?\sbody(-lf)?)[ \t]+(?<s>.+)"
        + @"|(^[-+ \t#]*key|\btotem\.key|passw\w*|secret)[ \t]*(\(\w+\) =|:)[ \t]*(?<s>.+)", Lines)]
    private static partial Regex Setting();

    /// <summary>
    /// Matches HAProxy rules that set or compare a header, variable or cookie with a secret's name, and keys that are
    /// given as arguments.
    /// </summary>
    [GeneratedRegex($@"\b((set|add|replace)-(header|value)|set-var(-fmt)?|set-param|hdr|acl)[ \t]+\S*?({Hint}|cookie)"
        + @"\S*[ \t]+(?<s>.+)"
        + $@"|\b(set-var|var|f?hdr|cook|urlp|url_param)[\w-]*\([^()\s]*?{Hint}[^()\s]*\)(?<s>[^}}\n].*)"
        + @"|\b(http_auth_(pass|bearer)|cook\w*\([^()\s]*\))\S*[ \t]+(?<s>.+)"
        + @"|\b(hmac|jwt_verify|jwt_decrypt_secret|aes_(gcm|cbc)_(enc|dec))\([^,()]*,(?<s>.+)"
        + @"|\blua\.[\w.-]+(\(|(?<=(request|response|content)[ \t]+\S+)[ \t]+(?!if |unless ))(?<s>.+)"
        + $@"|\boption[ \t]+httpchk\b.*?({Hint}|cookie):(?<s>.+)", Lines)]
    private static partial Regex Rule();

    /// <summary>
    /// Matches secrets that are recognizable by their form: credentials in a URL or an HTTP header, a JWT, a webhook, a
    /// private key.
    /// </summary>
    [GeneratedRegex("""://[^\s/:@]*:(?<s>[^\s/"]+)@|\b(Basic|Bearer)\\? +(?<s>[\w+/=.~-]{4,})"""
        + """|\b(authorization|cookie|[\w]+-(key|token)):[ \t]*(?<s>[^"\n]+)|\b(?<s>eyJ[\w-]+\.[\w-]+\.[\w-]*)"""
        + """|(://hooks\.[\w.]+/|/webhook\w*/|/bot(?=\d+:))(?<s>[^\s"']+)"""
        + """|PRIVATE KEY-----(?<=BEGIN [A-Z ]+-----)(?<s>[\s\S]*?)(-----END|\z)""", Lines)]
    private static partial Regex Credential();

    /// <summary>Matches the query of a URL or of a logged request. The URL may hold another secret.</summary>
    [GeneratedRegex("""(\bhttps?://|\b(GET|HEAD|POST) /)[^\s?"]*\?(?<s>[^\s"]*[^\s"',:])""", Lines)]
    private static partial Regex Query();
}
