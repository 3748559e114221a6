namespace Buoy.Balancer.Expressions.Samples;

/// <summary>
/// The places where an expression can be used, one bit each, in the order of the columns of <c>haproxy -dKsmp</c>. A
/// rule of a listen section is in the frontend's and the backend's place at once.
/// </summary>
[Flags]
internal enum SamplePlaces : uint
{
    None = 0,
    FrontendConnection = 1 << 0,
    FrontendSession = 1 << 1,
    FrontendTcpContent = 1 << 2,
    FrontendHttpRequest = 1 << 3,
    FrontendHttpRequestBody = 1 << 4,
    UseBackend = 1 << 5,
    BackendTcpContent = 1 << 6,
    BackendHttpRequest = 1 << 7,
    BackendHttpRequestBody = 1 << 8,

    /// <summary>use-server, balance, stick match.</summary>
    SetServer = 1 << 9,

    /// <summary>A server's <c>source</c> setting.</summary>
    ServerSource = 1 << 10,
    BackendTcpResponse = 1 << 11,
    BackendHttpResponse = 1 << 12,
    BackendHttpResponseBody = 1 << 13,
    StickStore = 1 << 14,
    FrontendTcpResponse = 1 << 15,
    FrontendHttpResponse = 1 << 16,
    FrontendHttpResponseBody = 1 << 17,
    Log = 1 << 18,
    Check = 1 << 19,

    /// <summary>global set-var.</summary>
    Configuration = 1 << 20,
    Cli = 1 << 21,
}

/// <summary>
/// The kind of data that a fetch reads. It decides where the fetch may be used, and error messages name it.
/// </summary>
internal enum SampleSource : byte
{
    /// <summary>Constants and the clock, which are available everywhere.</summary>
    Constant,
    InternalState,
    Frontend,
    ClientAddress,
    ClientConnection,
    RequestBuffer,
    RequestHeaders,

    /// <summary>Data that is kept from a request, such as captures and the method.</summary>
    Request,
    Backend,
    Server,
    ServerAddress,
    ServerConnection,
    ResponseBuffer,
    ResponseHeaders,
    Response,

    /// <summary>Request or response, whichever the rule is about: cookie, hdr in converters.</summary>
    EitherHeaders,

    /// <summary>The buffer of request or response: payload.</summary>
    EitherBuffer,
}

/// <summary>Facts about <see cref="SampleSource"/>.</summary>
internal static class SampleSources
{
    private const SamplePlaces Requests = SamplePlaces.FrontendTcpContent | SamplePlaces.FrontendHttpRequest
        | SamplePlaces.FrontendHttpRequestBody | SamplePlaces.UseBackend | SamplePlaces.BackendTcpContent
        | SamplePlaces.BackendHttpRequest | SamplePlaces.BackendHttpRequestBody | SamplePlaces.SetServer
        | SamplePlaces.ServerSource;

    private const SamplePlaces Responses = SamplePlaces.BackendTcpResponse | SamplePlaces.BackendHttpResponse
        | SamplePlaces.BackendHttpResponseBody | SamplePlaces.StickStore | SamplePlaces.FrontendTcpResponse
        | SamplePlaces.FrontendHttpResponse | SamplePlaces.FrontendHttpResponseBody;

    private const SamplePlaces Session = SamplePlaces.FrontendConnection | SamplePlaces.FrontendSession | Requests
        | Responses | SamplePlaces.Log;

    private const SamplePlaces InBackend = SamplePlaces.BackendTcpContent | SamplePlaces.BackendHttpRequest
        | SamplePlaces.BackendHttpRequestBody | SamplePlaces.SetServer | SamplePlaces.ServerSource;

    /// <summary>Returns the places in which a fetch with this source may be used.</summary>
    public static SamplePlaces Places(this SampleSource source) => source switch
    {
        SampleSource.Constant => (SamplePlaces)0x3fffff,
        SampleSource.InternalState => Session | SamplePlaces.Check | SamplePlaces.Cli,
        SampleSource.Frontend => Session,
        SampleSource.ClientAddress => Session | SamplePlaces.Check,
        SampleSource.ClientConnection => Session & ~SamplePlaces.FrontendConnection,
        SampleSource.RequestBuffer or SampleSource.RequestHeaders => Requests,
        SampleSource.Request => Requests | Responses | SamplePlaces.Log,
        SampleSource.Backend => InBackend | Responses | SamplePlaces.Log | SamplePlaces.Check,
        SampleSource.Server => SamplePlaces.ServerSource | Responses | SamplePlaces.Log | SamplePlaces.Check,
        SampleSource.ServerAddress or SampleSource.ServerConnection or SampleSource.Response =>
            Responses | SamplePlaces.Log | SamplePlaces.Check,
        SampleSource.ResponseBuffer or SampleSource.ResponseHeaders => Responses | SamplePlaces.Check,
        SampleSource.EitherHeaders or SampleSource.EitherBuffer => Requests | Responses | SamplePlaces.Check,
        _ => SamplePlaces.None,
    };

    /// <summary>Returns the source's name in error messages.</summary>
    public static string Text(this SampleSource source) => source switch
    {
        SampleSource.InternalState => "internal state",
        SampleSource.Frontend => "frontend",
        SampleSource.ClientAddress => "client address",
        SampleSource.ClientConnection => "client-side connection",
        SampleSource.RequestBuffer => "request buffer",
        SampleSource.RequestHeaders => "HTTP request headers",
        SampleSource.Request => "HTTP request",
        SampleSource.Backend => "backend",
        SampleSource.Server => "server",
        SampleSource.ServerAddress => "server address",
        SampleSource.ServerConnection => "server-side connection",
        SampleSource.ResponseBuffer => "response buffer",
        SampleSource.ResponseHeaders => "HTTP response headers",
        SampleSource.Response => "HTTP response",
        SampleSource.EitherHeaders => "HTTP request headers,HTTP response headers",
        SampleSource.EitherBuffer => "request buffer,response buffer",
        _ => "unknown",
    };

    /// <summary>Returns a place's name in error messages. Of several places, it names the first.</summary>
    public static string PlaceText(SamplePlaces places) => (SamplePlaces)((uint)places & (0 - (uint)places)) switch
    {
        SamplePlaces.FrontendConnection => "frontend tcp-request connection rule",
        SamplePlaces.FrontendSession => "frontend tcp-request session rule",
        SamplePlaces.FrontendTcpContent => "frontend tcp-request content rule",
        SamplePlaces.FrontendHttpRequest => "frontend http-request header rule",
        SamplePlaces.FrontendHttpRequestBody => "frontend http-request body rule",
        SamplePlaces.UseBackend => "frontend use-backend rule",
        SamplePlaces.BackendTcpContent => "backend tcp-request content rule",
        SamplePlaces.BackendHttpRequest => "backend http-request header rule",
        SamplePlaces.BackendHttpRequestBody => "backend http-request body rule",
        SamplePlaces.SetServer => "backend use-server, balance or stick-match rule",
        SamplePlaces.ServerSource => "server source selection",
        SamplePlaces.BackendTcpResponse => "backend tcp-response content rule",
        SamplePlaces.BackendHttpResponse => "backend http-response header rule",
        SamplePlaces.BackendHttpResponseBody => "backend http-response body rule",
        SamplePlaces.StickStore => "backend stick-store rule",
        SamplePlaces.FrontendTcpResponse => "frontend tcp-response content rule",
        SamplePlaces.FrontendHttpResponse => "frontend http-response header rule",
        SamplePlaces.FrontendHttpResponseBody => "frontend http-response body rule",
        SamplePlaces.Log => "logs",
        SamplePlaces.Check => "backend tcp-check rule",
        SamplePlaces.Configuration => "configuration parser",
        _ => "CLI parser",
    };
}
