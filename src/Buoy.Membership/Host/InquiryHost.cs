using Buoy.Membership.Links;

namespace Buoy.Membership.Host;

/// <summary>Responds to a <see cref="RingInquiry"/>.</summary>
internal sealed class InquiryHost(RingNode node, RingWire wire)
{
    private readonly Dictionary<uint, (ulong Incarnation, Task<byte[]> Description)> _inquiries = [];

    public void OnRequest(int link, uint sender, ulong incarnation, int offset)
    {
        if (node.Options.Describe is not { } describe)
        {
            return;
        }

        if (!_inquiries.TryGetValue(sender, out var inquiry) || inquiry.Incarnation != incarnation)
        {
            // Building the description reads files, so it runs on the thread pool, one at a time. The sender repeats
            // its request in the meantime.
            if (_inquiries.Values.All(static i => i.Description.IsCompleted))
            {
                _inquiries[sender] = (incarnation, Task.Run(describe));
            }

            return;
        }

        if (inquiry.Description.IsCompletedSuccessfully)
        {
            byte[] all = inquiry.Description.Result;
            wire.SendOnLink(link, sender,
                new InquiryMessage(true, offset, all.Length, [.. all.Skip(offset).Take(InquiryMessage.PageSize)]));
        }
    }
}
