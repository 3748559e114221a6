using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Engine;

/// <summary>How a stream goes on.</summary>
internal enum Next : byte
{
    /// <summary>Nothing more can be done now: an event or a time goes on with it.</summary>
    Wait,

    /// <summary>The client speaks HTTP/2: its connection carries many streams from here on.</summary>
    Multiplex,

    /// <summary>A request's head is complete and stands in the scratch buffer.</summary>
    Request,

    /// <summary>Likewise a response's.</summary>
    Response,

    /// <summary>Its first bytes may pass: they go to a backend (<see cref="Outcome.Proxy"/>).</summary>
    Forward,

    /// <summary>It asks for the statistics page of a proxy.</summary>
    Serve,

    /// <summary>It waits for room at a server; who waits longest is looked at again.</summary>
    Queued,

    /// <summary>Another server is chosen.</summary>
    Redispatch,

    /// <summary>Its server only sends it elsewhere.</summary>
    Redirect,

    /// <summary>Client and server are joined on a kept connection: what the client still has goes on.</summary>
    Joined,

    /// <summary>A new connection to a server stands: rules look at what that says, then bytes go both ways.</summary>
    Connected,

    /// <summary>Whatever either side has goes to the other.</summary>
    Relay,

    /// <summary>
    /// The head of the server's answer went to the client: the body goes on, or the exchange is complete.
    /// </summary>
    Answering,

    /// <summary>The answer that rules ask for stands in their scope, to be sent.</summary>
    Reply,

    /// <summary>An answer of ours was sent, or waits for room.</summary>
    Answered,

    /// <summary>It is over without an answer, and its client is closed.</summary>
    Close,

    /// <summary>It was told why it is over: its client is closed once it has read that.</summary>
    HangUp,

    /// <summary>The client gave up, in a phase of the manual's (8.5).</summary>
    Abort,

    /// <summary>As <see cref="Close"/>, by a rule that may ask for silence.</summary>
    Drop,

    /// <summary>It failed, which is answered where that is still possible.</summary>
    Fail,

    /// <summary>No request can be made of what came.</summary>
    BadRequest,

    /// <summary>The client ended, with so many bytes of a request sent; silent: it was reset.</summary>
    ClientLeft,

    /// <summary>The server ended before its answer began.</summary>
    ServerLeft,

    /// <summary>No answer can be made of what the server sent.</summary>
    Junk,

    /// <summary>The client's connection turned out to be gone when something was sent on it.</summary>
    ClientGone,

    /// <summary>Likewise the server's.</summary>
    ServerGone,
}

/// <summary>
/// What a part of the engine says of the stream it worked on. None of them ends a stream:
/// <see cref="StreamFlow{TPoller}"/> alone does what is said here.
/// </summary>
internal readonly struct Outcome(
    Next next, int have = 0, int proxy = -1, int status = 0, char cause = '\0', char phase = '\0', bool silent = false)
{
    public readonly Next Next = next;

    /// <summary>Nothing is sent that would tell the client, or nothing is logged.</summary>
    public readonly bool Silent = silent;

    /// <summary>Cause and phase of an end (configuration manual, 8.5).</summary>
    public readonly byte Cause = (byte)cause;
    public readonly byte Phase = (byte)phase;

    /// <summary>Of the answer to a failure, 0 = none.</summary>
    public readonly short Status = (short)status;

    /// <summary>Bytes in the scratch buffer that belong to the stream.</summary>
    public readonly int Have = have;

    /// <summary>A frontend or backend, -1 = none.</summary>
    public readonly int Proxy = proxy;

    public static Outcome Fail(int status, char cause, char phase) =>
        new(Next.Fail, status: status, cause: cause, phase: phase);

    public static Outcome Reply(char cause, char phase, bool silent = false) =>
        new(Next.Reply, cause: cause, phase: phase, silent: silent);

    public static Outcome Drop(char cause, char phase, bool silent = false) =>
        new(Next.Drop, cause: cause, phase: phase, silent: silent);

    public static implicit operator Outcome(Next next) => new(next);
}
