using System.Globalization;
using System.Text;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary>
/// The log lines of finished sessions: the built-in formats (configuration manual 8.2.1 to 8.2.4) and custom ones
/// (8.2.6).
/// </summary>
public static class SessionLine
{
    /// <summary>The maximum length of a line in bytes, before its target truncates it.</summary>
    internal const int MaxLength = 65536;

    private static readonly LogFormat ConnectTcp = LogFormat.BuiltIn("Connect from %ci:%cp to %fi:%fp (%f/TCP)");
    private static readonly LogFormat ConnectHttp = LogFormat.BuiltIn("Connect from %ci:%cp to %fi:%fp (%f/HTTP)");
    private static readonly LogFormat Tcp = LogFormat.BuiltIn(TcpText);
    private const string TcpText =
        "%ci:%cp [%t] %ft %b/%s %Tw/%Tc/%Tt %B %ts %ac/%fc/%bc/%sc/%rc %sq/%bq";

    private const string HttpText = "%ci:%cp [%tr] %ft %b/%s %TR/%Tw/%Tc/%Tr/%Ta %ST %B %CC %CS %tsc "
        + "%ac/%fc/%bc/%sc/%rc %sq/%bq %hr %hs %{+Q}r";

    private static readonly LogFormat Http = LogFormat.BuiltIn(HttpText);

    private static readonly LogFormat Https =
        LogFormat.BuiltIn(HttpText + " ").Then(LogVariable.TlsSummary, "/%sslv/%sslc");
    private static readonly LogFormat HttpClf = LogFormat.BuiltIn(HttpClfText);
    private const string HttpClfText =
        "%{+Q}o %{-Q}ci - - [%trg] %r %ST %B \"\" \"\" %cp %ms %ft %b %s %TR %Tw %Tc %Tr %Ta %tsc %ac %fc "
        + "%bc %sc %rc %sq %bq %CC %CS %hrl %hsl";

    /// <summary>The line of a session, without the header of its target; Latin-1.</summary>
    internal static string Format(ILoggingConfig config, in SessionLog log)
    {
        byte[] buffer = new byte[MaxLength];
        var text = new LogText(buffer);
        var fe = config.Sections[log.Frontend];
        Of(fe).Write(ref text, new LogContext(config, "", 0), log, 0);
        return ByteText.Of(text.Written);
    }

    /// <summary>
    /// Returns the value of a predefined configuration variable that holds a built-in format, or null for any other
    /// name.
    /// </summary>
    internal static string? Variable(string name) => name switch
    {
        "HAPROXY_TCP_LOG_FMT" => TcpText,
        "HAPROXY_HTTP_LOG_FMT" => HttpText,
        "HAPROXY_HTTP_CLF_LOG_FMT" => HttpClfText,
        "HAPROXY_HTTPS_LOG_FMT" => HttpText + " %[fc_err]/%[ssl_fc_err,hex]/%[ssl_c_err]/%[ssl_c_ca_err]/"
            + "%[ssl_fc_is_resumed] %[ssl_fc_sni]/%sslv/%sslc",
        "HAPROXY_TCP_CLF_LOG_FMT" => "%{+Q}o %{-Q}ci - - [%T] \"TCP \" 000 %B \"\" \"\" %cp %ms %ft %b %s %Th %Tw %Tc "
            + "%Tt %U %ts-- %ac %fc %bc %sc %rc %sq %bq \"\" \"\" ",
        _ => null,
    };

    /// <summary>The format of a frontend.</summary>
    internal static LogFormat Of(ILoggedSection section) => section.LogFormat switch
    {
        LogFormatKind.Custom => section.Formats!.Log!,
        LogFormatKind.Tcp => Tcp,
        LogFormatKind.Http => Http,
        LogFormatKind.HttpClf => HttpClf,
        LogFormatKind.Https => Https,
        _ => section.IsHttp ? ConnectHttp : ConnectTcp,
    };

    /// <summary>Severity of a session's line: info.</summary>
    public const int Level = 6;

    /// <summary>Severity of a failed session's line under <c>option log-separate-errors</c>: err.</summary>
    public const int ErrorLevel = 3;

    /// <summary>
    /// Returns true if a session is normal for <c>option dontlog-normal</c>: it had no timeout, error, retry,
    /// redispatch or 5xx status.
    /// </summary>
    public static bool IsNormal(in SessionLog log) =>
        IsNormal(log.Termination[0], log.Retries, log.Redispatched, log.Status);

    /// <inheritdoc cref="IsNormal(in SessionLog)"/>
    /// <param name="cause">
    /// The first letter of the termination state. L (answered locally on purpose) counts as normal.
    /// </param>
    public static bool IsNormal(char cause, int retries, bool redispatched, int status) =>
        cause is '-' or 'L' && retries == 0 && !redispatched && status < 500;

    /// <summary>
    /// Returns true if the frontend's options allow the line. The "Connect from …" line is never filtered, because it
    /// is written before the session's outcome is known.
    /// </summary>
    internal static bool IsWanted(ILoggedSection frontend, in SessionLog log) =>
        frontend.LogFormat == LogFormatKind.None || log.Text is not null || log.Step > LogStep.Close
        || !(frontend.DontLogNormal && IsNormal(log));

    /// <summary>22/Nov/2026:16:32:17.748, local time.</summary>
    internal static StringBuilder Date(StringBuilder s, DateTimeOffset at) =>
        s.Append(Linux.LocalTime.At(at).ToString("dd/MMM/yyyy:HH:mm:ss.fff", CultureInfo.InvariantCulture));
}
