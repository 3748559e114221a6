namespace Buoy.Balancer.Rules;

/// <summary>
/// The points of a stream at which filters act, in their order. Each comes before the rules of its stage: first for the
/// frontend's filters, then for the backend's.
/// </summary>
internal enum StreamEvent
{
    ClientSession,
    FrontendTcpRequest,
    FrontendHttpRequest,
    BackendTcpRequest,
    BackendHttpRequest,
    ServerSession,
    TcpResponse,
    HttpResponse,
}
