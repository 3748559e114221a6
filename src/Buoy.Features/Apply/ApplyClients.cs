using Buoy.Control;

namespace Buoy.Features.Apply;

/// <summary>
/// Keeps what each apply has printed until its command asks for it. A command that is stopped or gone holds nothing up.
/// </summary>
internal sealed class ApplyClients
{
    /// <summary>So many results stay for commands that have not fetched them.</summary>
    private const int MaxUnread = 32;

    private readonly OrderedDictionary<long, Client> _clients = [];

    public void Add(long id)
    {
        var unread = _clients.Where(static client => client.Value.End is not null).Select(static client => client.Key);
        unread.SkipLast(MaxUnread).ToList().ForEach(old => _clients.Remove(old));
        _clients[id] = new Client();
    }

    /// <summary>Returns false if this daemon does not know that apply.</summary>
    public bool Await(long id, Action<ApplyProgress> respond)
    {
        if (!_clients.TryGetValue(id, out var client))
        {
            return false;
        }

        client.Respond = respond;
        return true;
    }

    public void Print(long id, ApplyOutput output) => _clients[id].Output.Add(output);

    public void Finish(long id, ApplyEnd end) => _clients[id].End = end;

    /// <param name="evenWithoutNews">
    /// Set once a second, so that a command can tell a long apply from a dead daemon.
    /// </param>
    public void Flush(bool evenWithoutNews = false)
    {
        foreach (var (id, client) in _clients.ToList())
        {
            bool hasNews = client.Output.Count > 0 || client.End is not null;
            if (client.Respond is not { } respond || !(hasNews || evenWithoutNews))
            {
                continue;
            }

            var progress = new ApplyProgress(id, [.. client.Output], client.End);
            client.Respond = null;
            client.Output.Clear();
            if (client.End is not null)
            {
                _clients.Remove(id);
            }

            respond(progress);
        }
    }

    private sealed class Client
    {
        public List<ApplyOutput> Output { get; } = [];

        public ApplyEnd? End { get; set; }

        public Action<ApplyProgress>? Respond { get; set; }
    }
}
