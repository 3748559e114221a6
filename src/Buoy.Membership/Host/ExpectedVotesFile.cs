using System.Globalization;
using Buoy.Linux;

namespace Buoy.Membership.Host;

/// <summary>
/// expected_votes_tracking (votequorum(5)): the highest expected votes ever seen, in <c>ev_tracking</c> of the state
/// folder.
/// </summary>
internal sealed class ExpectedVotesFile(string directory, RingNode node)
{
    private readonly string _path = Path.Combine(directory, "ev_tracking");
    private int _stored;

    /// <summary>0 where there is no file yet.</summary>
    public int Load()
    {
        if (!File.Exists(_path))
        {
            return 0;
        }

        string text = File.ReadAllText(_path).Trim();
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _stored))
        {
            throw new IOException($"{_path}: '{text}'; expected a number of votes. Remove the file to reset them");
        }

        return _stored;
    }

    /// <summary>Stores a number that is higher than the stored one.</summary>
    public void Raise(int votes)
    {
        if (votes <= _stored)
        {
            return;
        }

        node.Write(_path, () =>
        {
            AtomicFile.Write(_path, votes.ToString(CultureInfo.InvariantCulture) + "\n");
            _stored = votes;
        });
    }
}
