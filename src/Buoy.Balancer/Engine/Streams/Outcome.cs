namespace Buoy.Balancer.Engine.Streams;

/// <summary>What happens next with a stream.</summary>
internal enum Next : byte
{
    /// <summary>Nothing more can be done until an event or a timer resumes the stream.</summary>
    Wait,

    /// <summary>The client speaks HTTP/2: its connection carries many streams from here on.</summary>
    Multiplex,

    /// <summary>A request's headers are complete and are in the scratch buffer.</summary>
    Request,

    /// <summary>A response's headers are complete and are in the scratch buffer.</summary>
    Response,

    /// <summary>The stream's first bytes are accepted and go to a backend (<see cref="Outcome.Proxy"/>).</summary>
    Forward,

    /// <summary>The request is for a proxy's statistics page.</summary>
    Serve,

    /// <summary>
    /// The stream was queued to wait for a server slot. The queue is then checked again from its start.
    /// </summary>
    Queued,

    /// <summary>Another server is chosen.</summary>
    Redispatch,

    /// <summary>The chosen server is configured to redirect the request.</summary>
    Redirect,

    /// <summary>
    /// The client is joined to a reused server connection. The client's remaining bytes are forwarded.
    /// </summary>
    Joined,

    /// <summary>
    /// A new server connection is established. Rules inspect what the server sends, then bytes flow both ways.
    /// </summary>
    Connected,

    /// <summary>Each side's bytes are forwarded to the other.</summary>
    Relay,

    /// <summary>
    /// The response's headers were sent to the client. The body follows, or the exchange is complete.
    /// </summary>
    Answering,

    /// <summary>Rules have prepared a response in their scope, which is to be sent.</summary>
    Reply,

    /// <summary>A response of the balancer's own was sent, or waits for buffer space.</summary>
    Answered,

    /// <summary>The stream ends without a response, and the client's connection is closed.</summary>
    Close,

    /// <summary>The client was sent a final response. Its connection is closed once it has read that.</summary>
    HangUp,

    /// <summary>The client aborted, in one of the manual's phases (8.5).</summary>
    Abort,

    /// <summary>Like <see cref="Close"/>, but by a rule, which may ask for a silent drop.</summary>
    Drop,

    /// <summary>The stream failed. An error response is sent if that is still possible.</summary>
    Fail,

    /// <summary>The client's bytes are not a valid request.</summary>
    BadRequest,

    /// <summary>
    /// The client closed after <see cref="Outcome.Have"/> bytes of a request. <see cref="Outcome.Silent"/> means that
    /// it reset the connection.
    /// </summary>
    ClientLeft,

    /// <summary>The server closed before its response began.</summary>
    ServerLeft,

    /// <summary>The server's bytes are not a valid response.</summary>
    Junk,

    /// <summary>The client's connection turned out to be gone when something was sent on it.</summary>
    ClientGone,

    /// <summary>The server's connection turned out to be gone when something was sent on it.</summary>
    ServerGone,
}

/// <summary>
/// The result that a part of the engine returns for a stream. The parts never end a stream themselves: only
/// <see cref="StreamFlow"/> acts on the result.
/// </summary>
internal readonly struct Outcome(
    Next next, int have = 0, int proxy = -1, int status = 0, char cause = '\0', char phase = '\0', bool silent = false)
{
    public readonly Next Next = next;

    /// <summary>Whether the client is not notified, or nothing is logged.</summary>
    public readonly bool Silent = silent;

    /// <summary>The termination cause and phase (configuration manual, 8.5).</summary>
    public readonly byte Cause = (byte)cause;
    public readonly byte Phase = (byte)phase;

    /// <summary>The status of the error response, or 0 if none is sent.</summary>
    public readonly short Status = (short)status;

    /// <summary>Bytes in the scratch buffer that belong to the stream.</summary>
    public readonly int Have = have;

    /// <summary>The index of a frontend or backend, or -1.</summary>
    public readonly int Proxy = proxy;

    public static Outcome Fail(int status, char cause, char phase) =>
        new(Next.Fail, status: status, cause: cause, phase: phase);

    public static Outcome Reply(char cause, char phase, bool silent = false) =>
        new(Next.Reply, cause: cause, phase: phase, silent: silent);

    public static Outcome Drop(char cause, char phase, bool silent = false) =>
        new(Next.Drop, cause: cause, phase: phase, silent: silent);

    public static implicit operator Outcome(Next next) => new(next);
}
