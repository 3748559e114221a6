namespace Buoy.Balancer.Logging;

/// <summary>
/// The variables of log formats (configuration manual 8.2.6). Each member's comment is its name in a format, without
/// the %.
/// </summary>
internal enum LogVariable : byte
{
    /// <summary>No variable: text, a separator, or a sample.</summary>
    None,

    /// <summary>B</summary>
    BytesRead,

    /// <summary>CC</summary>
    RequestCookie,

    /// <summary>CS</summary>
    ResponseCookie,

    /// <summary>H</summary>
    HostName,

    /// <summary>HM</summary>
    Method,

    /// <summary>HP</summary>
    Path,

    /// <summary>HPO</summary>
    PathOnly,

    /// <summary>HQ</summary>
    Query,

    /// <summary>HU</summary>
    Uri,

    /// <summary>HV</summary>
    Version,

    /// <summary>ID</summary>
    UniqueId,

    /// <summary>OG</summary>
    Origin,

    /// <summary>ST</summary>
    Status,

    /// <summary>T</summary>
    DateGmt,

    /// <summary>Ta</summary>
    ActiveTime,

    /// <summary>Tc</summary>
    ConnectTime,

    /// <summary>Td</summary>
    DataTime,

    /// <summary>Tl</summary>
    DateLocal,

    /// <summary>Th</summary>
    HandshakeTime,

    /// <summary>Ti</summary>
    IdleTime,

    /// <summary>Tq</summary>
    QueryTime,

    /// <summary>TR</summary>
    RequestTime,

    /// <summary>Tr</summary>
    ResponseTime,

    /// <summary>Ts</summary>
    Timestamp,

    /// <summary>Tt</summary>
    TotalTime,

    /// <summary>Tu</summary>
    UserTime,

    /// <summary>Tw</summary>
    QueueTime,

    /// <summary>U</summary>
    BytesUploaded,

    /// <summary>ac</summary>
    ActiveConnections,

    /// <summary>b</summary>
    Backend,

    /// <summary>bc</summary>
    BackendConnections,

    /// <summary>bi</summary>
    BackendSourceIp,

    /// <summary>bp</summary>
    BackendSourcePort,

    /// <summary>bq</summary>
    BackendQueue,

    /// <summary>ci</summary>
    ClientIp,

    /// <summary>cp</summary>
    ClientPort,

    /// <summary>f</summary>
    Frontend,

    /// <summary>fc</summary>
    FrontendConnections,

    /// <summary>fi</summary>
    FrontendIp,

    /// <summary>fp</summary>
    FrontendPort,

    /// <summary>ft</summary>
    FrontendTransport,

    /// <summary>lc</summary>
    LogCounter,

    /// <summary>hr</summary>
    RequestHeaders,

    /// <summary>hrl</summary>
    RequestHeadersClf,

    /// <summary>hs</summary>
    ResponseHeaders,

    /// <summary>hsl</summary>
    ResponseHeadersClf,

    /// <summary>ms</summary>
    Milliseconds,

    /// <summary>pid</summary>
    Pid,

    /// <summary>r</summary>
    Request,

    /// <summary>rc</summary>
    Retries,

    /// <summary>rt</summary>
    RequestCounter,

    /// <summary>s</summary>
    Server,

    /// <summary>sc</summary>
    ServerConnections,

    /// <summary>si</summary>
    ServerIp,

    /// <summary>sp</summary>
    ServerPort,

    /// <summary>sq</summary>
    ServerQueue,

    /// <summary>sslc</summary>
    TlsCipher,

    /// <summary>sslv</summary>
    TlsVersion,

    /// <summary>The TLS fields of <c>option httpslog</c>. This variable has no name in formats.</summary>
    TlsSummary,

    /// <summary>t</summary>
    Date,

    /// <summary>tr</summary>
    RequestDate,

    /// <summary>trg</summary>
    RequestDateGmt,

    /// <summary>trl</summary>
    RequestDateLocal,

    /// <summary>ts</summary>
    Termination,

    /// <summary>tsc</summary>
    TerminationCookie,
}

/// <summary>Maps the names in log formats to variables.</summary>
internal static class LogVariables
{
    private static readonly Dictionary<string, LogVariable> Names = new(StringComparer.Ordinal)
    {
        ["B"] = LogVariable.BytesRead, ["CC"] = LogVariable.RequestCookie, ["CS"] = LogVariable.ResponseCookie,
        ["H"] = LogVariable.HostName, ["HM"] = LogVariable.Method, ["HP"] = LogVariable.Path,
        ["HPO"] = LogVariable.PathOnly, ["HQ"] = LogVariable.Query, ["HU"] = LogVariable.Uri,
        ["HV"] = LogVariable.Version, ["ID"] = LogVariable.UniqueId, ["ST"] = LogVariable.Status,
        ["T"] = LogVariable.DateGmt, ["Ta"] = LogVariable.ActiveTime, ["Tc"] = LogVariable.ConnectTime,
        ["Td"] = LogVariable.DataTime, ["Tl"] = LogVariable.DateLocal, ["Th"] = LogVariable.HandshakeTime,
        ["Ti"] = LogVariable.IdleTime, ["Tq"] = LogVariable.QueryTime, ["TR"] = LogVariable.RequestTime,
        ["Tr"] = LogVariable.ResponseTime, ["Ts"] = LogVariable.Timestamp, ["Tt"] = LogVariable.TotalTime,
        ["Tu"] = LogVariable.UserTime, ["Tw"] = LogVariable.QueueTime, ["U"] = LogVariable.BytesUploaded,
        ["ac"] = LogVariable.ActiveConnections, ["b"] = LogVariable.Backend, ["bc"] = LogVariable.BackendConnections,
        ["bi"] = LogVariable.BackendSourceIp, ["bp"] = LogVariable.BackendSourcePort, ["bq"] = LogVariable.BackendQueue,
        ["ci"] = LogVariable.ClientIp, ["cp"] = LogVariable.ClientPort, ["f"] = LogVariable.Frontend,
        ["fc"] = LogVariable.FrontendConnections, ["fi"] = LogVariable.FrontendIp, ["fp"] = LogVariable.FrontendPort,
        ["ft"] = LogVariable.FrontendTransport, ["lc"] = LogVariable.LogCounter, ["hr"] = LogVariable.RequestHeaders,
        ["hrl"] = LogVariable.RequestHeadersClf, ["hs"] = LogVariable.ResponseHeaders,
        ["hsl"] = LogVariable.ResponseHeadersClf, ["ms"] = LogVariable.Milliseconds, ["pid"] = LogVariable.Pid,
        ["r"] = LogVariable.Request, ["OG"] = LogVariable.Origin, ["rc"] = LogVariable.Retries,
        ["rt"] = LogVariable.RequestCounter, ["s"] = LogVariable.Server, ["sc"] = LogVariable.ServerConnections,
        ["si"] = LogVariable.ServerIp, ["sp"] = LogVariable.ServerPort, ["sq"] = LogVariable.ServerQueue,
        ["sslc"] = LogVariable.TlsCipher, ["sslv"] = LogVariable.TlsVersion, ["t"] = LogVariable.Date,
        ["tr"] = LogVariable.RequestDate, ["trg"] = LogVariable.RequestDateGmt, ["trl"] = LogVariable.RequestDateLocal,
        ["ts"] = LogVariable.Termination, ["tsc"] = LogVariable.TerminationCookie,
    };

    /// <summary>Returns the variable of that name, or <see cref="LogVariable.None"/> if there is none.</summary>
    public static LogVariable Find(string name) => Names.GetValueOrDefault(name);
}
