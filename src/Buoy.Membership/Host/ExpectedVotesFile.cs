using System.Globalization;
using Buoy.Linux.Files;

namespace Buoy.Membership.Host;

/// <summary>
/// Stores the highest expected votes ever seen in <c>ev_tracking</c> in the state directory, for
/// expected_votes_tracking (votequorum(5)).
/// </summary>
internal sealed class ExpectedVotesFile(string directory, RingNode node)
{
    private readonly string _path = Path.Combine(directory, "ev_tracking");
    private int _stored;

    /// <summary>Returns the stored number, or 0 if there is no file yet.</summary>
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

    /// <summary>Stores the number if it is higher than the stored one.</summary>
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
