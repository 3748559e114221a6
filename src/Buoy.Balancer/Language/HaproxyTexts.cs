namespace Buoy.Balancer.Language;

/// <summary>
/// The sentences that Buoy says exactly as HAProxy does, because programs read them. Each group gives its reason. A
/// text that only people read does not belong here: write that in Buoy's own words, where it is used.
/// </summary>
internal static class HaproxyTexts
{
    // Replies of the runtime API. The client library haproxyadmin tells errors from results by these whole lines.
    public const string NoAgentCheck = "agent checks are not enabled on this server";
    public const string AgentStateExpected = "'set server <srv> agent' expects 'up' or 'down'.";
    public const string CannotEnableAgent = "Agent was not configured on this server, cannot enable.";
    public const string AddAclUsage = "'add acl' expects two parameters: ACL identifier and pattern.";
    public const string SetMapUsage = "'set map' expects three parameters: map identifier, key and value.";
    public const string OcspResponseExpected = "'set ssl ocsp-response' expects response in base64 encoding.";
    public const string OcspResponseNotBase64 = "'set ssl ocsp-response' received invalid base64 encoded response.";
    public const string SessionExpected = "Session pointer expected (use 'show sess').";
    public const string NoSuchSession = "No such session (use 'show sess').";
    public const string AdminStateExpected = "'set server <srv> state' expects 'ready', 'drain' and 'maint'.";
    public const string HealthIsTracked = "cannot change health on a tracking server.";
    public const string HealthExpected = "'set server <srv> health' expects 'up', 'stopping', or 'down'.";
    public const string OperatorExpected = "Require and operator among \"eq\", \"ne\", \"le\", \"ge\", \"lt\", \"gt\"";
    public const string ComparedValueExpected = "Require a valid integer value to compare against";
    public const string DataTypeNotStored = "Data type not stored in this table";

    public const string TableFilterUsage =
        "Optional argument only supports \"data.<store_data_type>\" <operator> <value> and key <key>";

    public const string TableUsage =
        "Required arguments: <table> \"data.<store_data_type>\" <operator> <value> or <table> key <key>";

    public const string EntryInUse = "Entry currently in use, cannot remove";
    public const string DataValueExpected = "\"data.<type>\" followed by a value expected";
    public const string StoredValueExpected = "Require a valid integer value to store";

    public static string UnknownList(string kind) => $"Unknown {kind} identifier. Please use #<id> or <file>.";

    public static string FrontendShutDown(string verb) => $"Frontend was previously shut down, cannot {verb}.";

    // Replies of the runtime API to changes of servers. Controllers and deployment scripts decide by them whether
    // to go on, to try again or to reload.
    public const string ServerExists = "Already exists a server with the same name in backend.";
    public const string ServerInUse = "Server still has connections attached to it, cannot remove it.";
    public const string ServerNotInMaintenance = "Only servers in maintenance mode can be deleted.";
    public const string SameAddress = "no need to change the addr";
    public const string SamePort = ", no need to change the port";

    // Log lines, which filters and alert rules match.
    public static string ProxyStopped(string proxy, long frontend, long backend) =>
        $"Proxy {proxy} stopped (cumulated conns: FE: {frontend}, BE: {backend}).";

    public static string AddressChanged(string server, object? from, object? to, string by) =>
        $"{server} changed its IP from {from} to {to} by {by}.";

    public static string ReadyByDns(string server) => $"{server} administratively READY thanks to valid DNS answer.";

    public static string DownEntersMaintenance(string server, string why) =>
        $"{server} was DOWN and now enters maintenance{why}.";

    public static string SessionsLeft(long sessions, long queued) =>
        $" {sessions} sessions active, 0 requeued, {queued} remaining in queue.";

    public static string CacheableCookieBlocked(string backend, string server) =>
        $"Blocking cacheable cookie in response from instance {backend}, server {server}.";

    // Results of health checks. They stand in log lines and in the columns last_chk and last_agt, which monitors read.
    public const string SocksWriteError = "SOCKS4 Proxy write error during handshake";
    public const string SocksReadError = "SOCKS4 Proxy read error during handshake";
    public const string AgentWeightOutOfRange = "Absolute weight can only be between 0 and 256 inclusive.";
    public const string AgentMaxConnInvalid = "maxconn string empty or preceded by garbage";
    public const string LdapResultCodes = "See RFC: http://tools.ietf.org/html/rfc4511#section-4.1.9";
    public const string FormatNotHex = "Failed to parse hexastring resulting of eval of a log-format string";
    public const string FormatEmpty = "log-format string evaluated to an empty string";
    public const string NoResponseBody = "HTTP content check could not find a response body";
    public const string ContentMismatch = "HTTP content check did not match";
    public const string AtFirstConnect = " at initial connection step of tcp-check";

    public const string UnconfiguredCertificate =
        "Server presented an SSL certificate different from the configured one";

    public const string UnexpectedCertificate = "Server presented an SSL certificate different from the expected one";
    public const string BadFrameSize = "max-frame-size too big or too small";

    public static string ErrorLimitReached(int limit, string last) =>
        $"Detected {limit} consecutive errors, last one was: {last}";

    public static string SendFormatFailed(int step) =>
        $"tcp-check send : failed to build log-format string at step {step}";

    public static string EmptyResponse(int step, string comment) =>
        $"TCPCHK got an empty response at step {step}{comment}";

    /// <summary>The built-in error pages, which monitors and clients' tests recognize by their bodies.</summary>
    public static readonly (int Status, string Reason, string Text)[] Pages =
    [
        (200, "OK", "Service ready."),
        (400, "Bad request", "Your browser sent an invalid request."),
        (401, "Unauthorized", "You need a valid user and password to access this content."),
        (403, "Forbidden", "Request forbidden by administrative rules."),
        (404, "Not Found", "The resource could not be found."),
        (405, "Method Not Allowed",
            "A request was made of a resource using a request method not supported by that resource"),
        (407, "Unauthorized", "You need a valid user and password to access this content."),
        (408, "Request Time-out", "Your browser didn't send a complete request in time."),
        (410, "Gone", "The resource is no longer available and will not be available again."),
        (413, "Payload Too Large", "The request entity exceeds the maximum allowed."),
        (414, "URI Too Long", "The URI provided was too long for the server to process."),
        (421, "Misdirected Request", "Request sent to a non-authoritative server."),
        (422, "Unprocessable Content", "The server cannot process the contained instructions."),
        (425, "Too Early", "Your browser sent early data."),
        (429, "Too Many Requests", "You have sent too many requests in a given amount of time."),
        (431, "Request Header Fields Too Large", "Request Header Fields Too Large."),
        (500, "Internal Server Error", "An internal server error occurred."),
        (501, "Not Implemented", ".The server does not support the functionality required to fulfill the request."),
        (502, "Bad Gateway", "The server returned an invalid or incomplete response."),
        (503, "Service Unavailable", "No server is available to handle this request."),
        (504, "Gateway Time-out", "The server didn't respond in time."),
    ];

    public static string PageText(int status) => Array.Find(Pages, page => page.Status == status).Text;

    /// <summary>The text for each number of <c>fc_err</c>. Rules and log filters compare it.</summary>
    public static string ConnectionError(int number) => number switch
    {
        0 => "Success",
        11 => "Connection closed while waiting for PROXY protocol header",
        12 => "Connection error while waiting for PROXY protocol header",
        13 => "Timeout while waiting for PROXY protocol header",
        14 => "Truncated PROXY protocol header received",
        15 => "Received something which does not look like a PROXY protocol header",
        16 => "Received an invalid PROXY protocol header",
        17 => "Received an unhandled protocol in the PROXY protocol header",
        18 => "Connection closed while waiting for NetScaler Client IP header",
        19 => "Connection error while waiting for NetScaler Client IP header",
        20 => "Timeout while waiting for a NetScaler Client IP header",
        21 => "Truncated NetScaler Client IP header received",
        22 => "Received an invalid NetScaler Client IP magic number",
        23 => "Received an unhandled protocol in the NetScaler Client IP header",
        24 => "Connection closed during SSL handshake",
        25 => "Connection error during SSL handshake",
        26 => "Timeout during SSL handshake",
        30 => "SSL client CA chain cannot be verified",
        31 => "SSL client certificate not trusted",
        32 => UnconfiguredCertificate,
        33 => UnexpectedCertificate,
        34 => "SSL handshake failure",
        _ => "Unknown connection error",
    };
}
