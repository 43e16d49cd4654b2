"""S3 Control's ListTagsForResource, through which AWS provider 6 reads a bucket's tags."""

from xml.sax.saxutils import escape

from moto.s3.models import s3_backends
from werkzeug.wrappers import Response

from stand_in.answers import ACCOUNT


def list_tags(arn: str) -> Response:
    """The tags of the bucket with this ARN."""
    tags = s3_backends[ACCOUNT]["aws"].tagger.get_tag_dict_for_resource(arn)
    items = "".join(
        f"<Tag><Key>{escape(key)}</Key><Value>{escape(value)}</Value></Tag>"
        for key, value in tags.items()
    )
    body = f"<ListTagsForResourceResult><Tags>{items}</Tags></ListTagsForResourceResult>"
    return Response(body, mimetype="application/xml")
