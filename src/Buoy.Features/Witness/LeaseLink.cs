using System.Security.Cryptography;
using Buoy.Cluster.Witness;
using Buoy.Features.Witness.Protocol;
using Buoy.Linux;

namespace Buoy.Features.Witness;

/// <summary>
/// Uses a Lease in the Kubernetes API as the witness. The election runs on the loop, and HTTPS on the thread pool.
/// </summary>
/// <param name="report">Receives the reason when a request fails.</param>
internal sealed class LeaseLink(EventLoop loop, LeaseApi api, Action<WitnessResponse> answered, Action<string> report)
    : IWitnessLink
{
    private const int MinTimeoutMs = 1000, HedgesInToken = 6;
    private readonly LeaseElection _election = new(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(8)));
    private int _tokenMs;
    private bool _disposed;

    /// <inheritdoc/>
    public void Ask(in WitnessRequest query)
    {
        _tokenMs = query.TokenMs;
        Carry(_election.OnRequest(query, EventLoop.Now));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed = true;
        api.Dispose();
    }

    private void Carry(IReadOnlyList<LeaseStep> steps)
    {
        foreach (var step in steps)
        {
            Action carry = step switch
            {
                LeaseResponse a => () => answered(a.Response),
                ReadLease => () => BeginRequest(null),
                WriteLease write => () => BeginRequest(write),
            };
            carry();
        }
    }

    private void BeginRequest(WriteLease? write)
    {
        int tokenMs = _tokenMs;
        _ = Task.Run(() => Request(write, tokenMs))
            .ContinueWith(done => loop.Post(() => OnEnded(done)), TaskScheduler.Default);
    }

    /// <summary>
    /// Reads or writes the Lease. A read is sent to all servers at once, so that each connection is open when a write
    /// needs it.
    /// </summary>
    private async Task<LeaseState?> Request(WriteLease? write, int tokenMs)
    {
        string? patch = write is null ? null : LeaseJson.Patch(write).ToJsonString();
        int hedgeMs = write is null ? 0 : tokenMs / HedgesInToken;
        if (await api.AskAny(patch, hedgeMs, Math.Max(tokenMs, MinTimeoutMs)) is not { } lease)
        {
            return null;
        }

        return LeaseJson.Read(lease);
    }

    private void OnEnded(Task<LeaseState?> request)
    {
        if (_disposed)
        {
            return;
        }

        long now = EventLoop.Now;
        if (request.Exception is { } e)
        {
            report(e.InnerException!.Message);
            Carry(_election.OnFailed(now));
        }
        else
        {
            Carry(request.Result is { } state ? _election.OnDone(state, now) : _election.OnConflict(now));
        }
    }
}
