# The bookstore's routes at a frontend. The frontend adds these to its own document, and to each
# operation the header X-Request-Id and the answers that every route may give (400, 403, 413 ...).
paths:
  /search:
    get:
      operationId: search
      summary: List the books of a topic
      parameters: [{$ref: "#/components/parameters/SearchTopic"}]
      responses: {"200": {$ref: "#/components/responses/Books"}}
  /search/{topic}:
    get:
      operationId: searchPath
      summary: List the books of a topic
      parameters: [{$ref: "#/components/parameters/TopicInPath"}]
      responses: {"200": {$ref: "#/components/responses/Books"}}
  /lookup:
    get:
      operationId: lookUp
      summary: Get a book
      parameters: [{$ref: "#/components/parameters/ItemNumber"}]
      responses:
        "200": {$ref: "#/components/responses/Book"}
        "404": {$ref: "#/components/responses/Problem"}
  /lookup/{number}:
    get:
      operationId: lookUpPath
      summary: Get a book
      parameters: [{$ref: "#/components/parameters/BookNumber"}]
      responses:
        "200": {$ref: "#/components/responses/Book"}
        "404": {$ref: "#/components/responses/Problem"}
  /buy:
    get:
      operationId: buy
      summary: Buy one book
      description: &repeated >-
        Proxies, browsers and HTTP libraries retry a GET whose response was lost. Without an
        Idempotency-Key or request_id, each retry buys another book. Send a key, or use
        POST /v1/orders.
      parameters:
        - $ref: "#/components/parameters/ItemNumber"
        - $ref: "#/components/parameters/MaybeRequestId"
        - $ref: "#/components/parameters/MaybeIdempotencyKey"
      responses: &bought
        "200": {$ref: "#/components/responses/Bought"}
        "401": {$ref: "#/components/responses/Unauthorized"}
        "422": {$ref: "#/components/responses/Problem"}
        "429": {$ref: "#/components/responses/Busy"}
        "503": {$ref: "#/components/responses/MaybeBought"}
  /buy/{number}:
    get:
      operationId: buyPath
      summary: Buy one book
      description: *repeated
      parameters:
        - $ref: "#/components/parameters/BookNumber"
        - $ref: "#/components/parameters/MaybeRequestId"
        - $ref: "#/components/parameters/MaybeIdempotencyKey"
      responses: *bought
components:
  parameters:
    SearchTopic:
      name: topic
      in: query
      required: true
      schema: {$ref: "#/components/schemas/TopicName"}
      description: The topic, matched exactly
    TopicInPath:
      name: topic
      in: path
      required: true
      schema: {$ref: "#/components/schemas/TopicName"}
      description: The topic, matched exactly; + stands for a space
    ItemNumber:
      name: item_number
      in: query
      required: true
      schema: {$ref: "#/components/schemas/ItemId"}
      description: The book's item number
    BookNumber:
      name: number
      in: path
      required: true
      schema: {$ref: "#/components/schemas/ItemId"}
      description: The book's item number
  responses:
    Books:
      description: The books of the topic
      headers: {Link: {$ref: "#/components/headers/Link"}}
      content: {application/json: {schema: {$ref: "#/components/schemas/BookList"}}}
    Book:
      description: The book
      content: {application/json: {schema: {$ref: "#/components/schemas/BookFound"}}}
    Bought:
      description: Success, or Failed if the book is sold out, not on sale, limited per customer or does not exist
      content: {application/json: {schema: {$ref: "#/components/schemas/BookBought"}}}
    MaybeBought:
      description: The store is unavailable, or the outcome is unknown; retry with the returned request_id
      headers: {Retry-After: {$ref: "#/components/headers/Retry-After"}}
      content:
        application/json: {schema: {$ref: "#/components/schemas/BookBought"}}
        application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}
  schemas:
    BookList:
      type: object
      required: [result]
      properties:
        result:
          type: array
          items:
            type: object
            required: [item_number, title]
            properties: {item_number: {type: string}, title: {type: string}}
    BookFound:
      type: object
      required: [result]
      properties:
        result:
          type: object
          required: [cost, item_number, stock, title, type]
          properties:
            cost: {type: string}
            item_number: {type: string}
            stock: {type: integer}
            title: {type: string}
            type: {type: string}
    BookBought:
      type: object
      required: [result]
      properties:
        result: {type: string, enum: [Success, Failed, Unknown]}
        request_id: {type: string}
